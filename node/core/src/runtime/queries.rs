//! The macro that declares reads which can run on another node.

/// Declares a struct and a [`raft::remote::Query`] for each row, and `QUERIES`, which `server::host` must list.
/// In a body, the fields are references. An `archived` query is heavy, and sees the archived years of an audit log.
#[macro_export]
macro_rules! queries {
    (@heavy light) => { false };
    (@heavy heavy) => { true };
    (@heavy archived) => { true };
    (@archived archived) => { true };
    (@archived $other:ident) => { false };
    ($($(#[$doc:meta])* $weight:ident $name:ident { $($field:ident: $type:ty),* $(,)? } -> $output:ty
        = |$state:pat_param, $slots:pat_param| $body:expr;)+) => {
        $(
            $(#[$doc])*
            #[doc(hidden)]
            #[derive(serde::Serialize, serde::Deserialize)]
            pub struct $name { $(pub $field: $type),* }

            impl raft::remote::Query for $name {
                const NAME: &'static str = stringify!($name);
                const IS_HEAVY: bool = $crate::queries!(@heavy $weight);
                const READS_ARCHIVE: bool = $crate::queries!(@archived $weight);
                type Output = $output;

                fn run(
                    &self,
                    $state: raft::machine::State<'_>,
                    $slots: &model::cluster::slots::SlotSet,
                ) -> raft::storage::Result<$output> {
                    let Self { $($field),* } = self;
                    $body
                }
            }
        )+

        pub const QUERIES: &[raft::remote::Handler] = &[$(raft::remote::Handler::of::<$name>()),+];
    };
}

pub use queries;
