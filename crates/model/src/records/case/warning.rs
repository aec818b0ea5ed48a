//! A warning in lieu of penalty.

use serde::{Deserialize, Serialize};

use super::Day;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrittenWarning {
    pub issued: Day,
    pub violation: String,
    pub text: String,
}
