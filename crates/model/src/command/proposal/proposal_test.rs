//! Proposals: atomic effect, the people whom they name, and attempts to escalate through them.
