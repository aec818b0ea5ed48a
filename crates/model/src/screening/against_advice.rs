//! Which decisions at a lane go against the node's advice.

use crate::records::admission::passes;
use crate::records::disposition::Disposition;
use crate::screening::primary::Advice;

/// Whether a disposition goes against the advice for its traveller. An officer may always refer.
pub fn is_against(advice: Advice, disposition: &str) -> bool {
    let decided = Disposition::of(disposition);
    let goes_on = passes(disposition) || decided == Disposition::CheckpointReleased;
    decided != Disposition::Referred && goes_on != (advice == Advice::Go)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn admitting_needs_the_advice_go_and_refusing_needs_any_other() {
        let against = |disposition| [Advice::Go, Advice::AskAgain, Advice::Refer].map(|it| is_against(it, disposition));
        assert_eq!(against("referred"), [false; 3]);
        assert_eq!(["admitted", "departed", "paroled"].map(against), [[false, true, true]; 3]);
        assert_eq!(["refused", "withdrawn", "detained"].map(against), [[true, false, false]; 3]);
        assert_eq!(
            ["checkpoint-released", "checkpoint-held"].map(against),
            [[false, true, true], [true, false, false]]
        );
    }
}
