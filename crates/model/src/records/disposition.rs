//! The dispositions that the rules know. Records store the code as text, because operators can add their own.

crate::coded! {
    /// An officer's decision on a traveller. Read a stored code with [`Disposition::of`].
    pub enum Disposition {
        1 "admitted" => Admitted,
        2 "paroled" => Paroled,
        3 "departed" => Departed,
        4 "referred" => Referred,
        5 "refused" => Refused,
        6 "withdrawn" => Withdrawn,
        7 "detained" => Detained,
        8 "handed-over" => HandedOver,
        9 "checkpoint-released" => CheckpointReleased,
        10 "checkpoint-held" => CheckpointHeld,
        /// Any other code. Never store this in its place.
        11 "other" => Other,
    }
}

impl Disposition {
    /// The meaning of a stored code. Case matters.
    pub fn of(code: &str) -> Self {
        Self::from_exact_code(code).unwrap_or(Self::Other)
    }
}
