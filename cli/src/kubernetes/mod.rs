//! The controller that the Helm chart runs (decision 155). It founds the cluster, adds and readmits nodes, renews
//! certificates and restarts outdated pods. Its state is in Kubernetes' secrets, so it can be restarted anywhere.

mod api;
mod certificates;
pub(crate) mod command;
mod controller;
mod files;
mod founding;
mod members;
mod pods;
mod progress;
mod readmission;
mod restarts;
mod settings;
