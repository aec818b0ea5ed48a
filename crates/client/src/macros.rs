//! Generates the client's methods for calls that need no code of their own.

/// The calls of one service, by how they are sent:
///
/// - `reads` are always safe to retry.
/// - `writes` get a request id if theirs is empty, and are signed where `signing.rs` says so.
/// - `unsigned_writes` get a request id too, and are never signed.
/// - `changes` alter the cluster, and are not retried once they may have run.
macro_rules! calls {
    ($service:ident:
        $(reads { $($(#[$read_meta:meta])* $read:ident = $read_call:ident($read_in:ident) -> $read_out:ident;)* })?
        $(writes { $($(#[$write_meta:meta])* $write:ident = $write_call:ident($write_in:ident);)* })?
        $(unsigned_writes { $($(#[$plain_meta:meta])* $plain:ident = $plain_call:ident($plain_in:ident);)* })?
        $(changes {
            $($(#[$change_meta:meta])* $change:ident = $change_call:ident($change_in:ident) -> $change_out:ident;)*
        })?
    ) => {
        impl crate::Client {
            $($($(#[$read_meta])*
            pub async fn $read(&self, message: proto::v1::$read_in) -> Result<proto::v1::$read_out, crate::ClientError> {
                self.unary(self.read(), message, proto::rpc::$service::$read_call).await
            })*)?

            $($($(#[$write_meta])*
            pub async fn $write(
                &self,
                mut message: proto::v1::$write_in,
            ) -> Result<proto::v1::ChangeResponse, crate::ClientError> {
                let id = crate::lookouts::ensure_request_id(self, &mut message.request_id)?;
                let plan = self.signed(id, &message);
                self.unary(plan, message, proto::rpc::$service::$write_call).await
            })*)?

            $($($(#[$plain_meta])*
            pub async fn $plain(
                &self,
                mut message: proto::v1::$plain_in,
            ) -> Result<proto::v1::ChangeResponse, crate::ClientError> {
                let id = crate::lookouts::ensure_request_id(self, &mut message.request_id)?;
                self.unary(self.write(id), message, proto::rpc::$service::$plain_call).await
            })*)?

            $($($(#[$change_meta])*
            pub async fn $change(
                &self,
                message: proto::v1::$change_in,
            ) -> Result<proto::v1::$change_out, crate::ClientError> {
                self.unary(self.change(), message, proto::rpc::$service::$change_call).await
            })*)?
        }
    };
}

pub(crate) use calls;
