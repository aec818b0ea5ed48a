//! Reads and writes the biographic and face records of ANSI/NIST-ITL.
