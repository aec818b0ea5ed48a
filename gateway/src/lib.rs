//! Runs partner interfaces, as a client of the cluster.
