//! Reads the notices of vessels (eNOAD) and private aircraft (eAPIS), and writes their acknowledgements.
