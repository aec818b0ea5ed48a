//! Tests of case workflows.
