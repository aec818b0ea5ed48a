//! Reads and replaces the daily record quotas.

use model::access::budget::Budgets;
use model::base::error::Invalid;
use model::base::limits::BUDGETS_BYTES_MAX;
use model::command::Command;
use model::command::people::budgets::PutBudgets;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use proto::v1 as message;

use crate::people::policies::{BUDGETS_GET, BUDGETS_PUT};
use crate::people::users::UserService;

impl UserService {
    pub(super) async fn read_budgets(&self, admitted: &Admitted) -> Result<Released<message::BudgetsRecord>, ApiError> {
        self.people.reader(BUDGETS_GET, admitted).await?;
        let found = self.shards.directory(admitted, |state| state.budgets()).await?;
        let version = found.as_ref().map_or(0, |it| it.version);
        let put = found.as_ref().map(|it| &it.put);
        let put = put.map(|put| message::StampRecord { by: put.by.to_string(), at: put.at.rfc3339() });
        let budgets = serde_json::to_string(&found.map(|it| it.budgets).unwrap_or_default());
        let budgets = budgets.map_err(|error| ApiError::Internal(error.to_string()))?;
        let body = message::BudgetsRecord { budgets, put, version, audit: None };
        self.people
            .release_objects(BUDGETS_GET, admitted, body, vec![audit_reference(Budgets::object(), version)])
            .await
    }

    pub(super) async fn change_budgets(
        &self,
        admitted: &Admitted,
        request: message::PutBudgetsRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::PutBudgetsRequest { request_id, budgets, expected_version } = request;
        if budgets.len() > BUDGETS_BYTES_MAX {
            let reason = format!("have {} bytes, at most {BUDGETS_BYTES_MAX} are allowed", budgets.len());
            return Err(Invalid::new("budgets", reason).into());
        }
        let budgets: Budgets =
            serde_json::from_str(&budgets).map_err(|error| Invalid::new("budgets", error.to_string()))?;
        budgets.validate().map_err(|error| error.within("budgets"))?;
        self.writer
            .change_privileges(BUDGETS_PUT, admitted, &request_id, |event| {
                Command::PutBudgets(PutBudgets { budgets, expected_version, event })
            })
            .await
    }
}
