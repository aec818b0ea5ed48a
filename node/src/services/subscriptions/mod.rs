//! Standing vetting (decision 80): stored rows are screened again when records change, and their owner reads the new hits.

mod check;
mod hits;
mod manage;
mod novelty;
mod state;
mod worker;

use model::access::function::Function;
use model::audit::event::EventKind;

use crate::gate::Need;
use crate::services::{Api, Call};

pub(super) use hits::notice_of;

const NEED: Need = Need::Function(Function::BatchVetting);
const CREATE: Call = Call { name: "subscription_create", kind: EventKind::SubscriptionWrite, need: NEED };
const ADD_ROWS: Call = Call { name: "subscription_add_rows", kind: EventKind::SubscriptionRows, need: NEED };
const EXTEND: Call = Call { name: "subscription_extend", kind: EventKind::SubscriptionWrite, need: NEED };
const CANCEL: Call = Call { name: "subscription_cancel", kind: EventKind::SubscriptionWrite, need: NEED };
const ACKNOWLEDGE: Call = Call { name: "subscription_acknowledge", kind: EventKind::SubscriptionWrite, need: NEED };
const LIST: Call = Call { name: "subscription_list", kind: EventKind::SubscriptionView, need: NEED };
const HITS: Call = Call { name: "subscription_hits", kind: EventKind::SubscriptionView, need: NEED };

serve! {
    subscriptions_server::Subscriptions {
        create: CREATE => create_subscription,
        add_rows: ADD_ROWS => add_subscription_rows,
        list: LIST => list_subscriptions,
        extend: EXTEND => extend_subscription,
        cancel: CANCEL => cancel_subscription,
        hits: HITS => subscription_hits,
        acknowledge: ACKNOWLEDGE => acknowledge_subscription,
    }
}
