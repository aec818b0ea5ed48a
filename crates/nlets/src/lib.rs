//! Writes law enforcement queries, and reads their replies and rap sheets.
