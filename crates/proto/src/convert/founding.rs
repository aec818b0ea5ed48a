//! Parses the cluster bootstrap request. The signer and the proposing node both use this, so they read it identically.

use std::collections::{BTreeMap, BTreeSet};

use model::access::function::Function;
use model::access::people::profile::{AccountState, AssignRight, Background, Profile, Standing};
use model::access::people::{Agency, Role};
use model::access::principal::{BackgroundKind, Category};
use model::base::error::Invalid;
use model::base::ids::{AgencyId, RoleId};
use model::base::limits::{CERTIFICATES_MAX, ROLES_MAX, SUPERIORS_MAX};
use model::base::time::UnixMillis;
use model::command::people::founding::Founding;
use model::keys::seal::Sealed;
use model::records::record::{Dataset, Stamp};

use super::people::{agency, bytes, datasets, functions, role, set, stations, supervisors, user};
use crate::v1;

/// Parses what the bootstrap creates. The founders' personal data is left empty: the node encrypts it.
pub fn founding_from(message: &v1::FoundRequest, stamp: &Stamp) -> Result<Founding, Invalid> {
    let wire_agency = message.agency.as_ref().ok_or_else(|| Invalid::new("agency", "is missing".into()))?;
    let id = agency("agency.id", &wire_agency.id)?;
    let national = "agency.national_control_officers";
    let agency = Agency {
        id: id.clone(),
        name: wire_agency.name.clone(),
        external: false,
        operator: true,
        national: set(national, &wire_agency.national_control_officers, SUPERIORS_MAX, |text| user(national, text))?,
        accepts_level_one: true,
        active: true,
        epoch: 0,
        version: 1,
    };
    let mut roles = Vec::new();
    for (at, message) in message.roles.iter().enumerate() {
        roles.push(role_from(message, stamp).map_err(|error| error.within(&format!("roles[{at}]")))?);
    }
    let (mut founders, mut keys) = (Vec::new(), BTreeMap::new());
    for (at, message) in message.founders.iter().enumerate() {
        let within = |error: Invalid| error.within(&format!("founders[{at}]"));
        let founder = founder_from(message, &id, stamp).map_err(within)?;
        if !message.signing_key.is_empty() {
            let key = bytes("signing_key", &message.signing_key, "an Ed25519 key").map_err(within)?;
            keys.insert(founder.user.clone(), key);
        }
        founders.push(founder);
    }
    Ok(Founding { agency, roles, founders, keys })
}

fn role_from(message: &v1::FoundingRole, stamp: &Stamp) -> Result<Role, Invalid> {
    let (id, functions) = (role("id", &message.id)?, functions("functions", &message.functions)?);
    Ok(Role { id, functions, put: stamp.clone(), version: 1 })
}

/// Parses a completion date as the start of that day in UTC.
fn completion_date(field: &str, text: &str) -> Result<UnixMillis, Invalid> {
    UnixMillis::of_day(text).ok_or_else(|| Invalid::new(field, "must be a day: 2026-01-31".into()))
}

fn founder_from(message: &v1::Founder, agency: &AgencyId, stamp: &Stamp) -> Result<Profile, Invalid> {
    let background = Background {
        kind: coded!(BackgroundKind, "investigation", message.investigation)?,
        completed: completion_date("investigation_completed", &message.investigation_completed)?,
        adjudicated: true,
    };
    let ncic = Some(message.ncic_passed.as_str()).filter(|text| !text.is_empty());
    let standing = Standing {
        background: Some(background),
        opr_hold: false,
        course_passed: Some(completion_date("course_passed", &message.course_passed)?),
        ncic_passed: ncic.map(|text| completion_date("ncic_passed", text)).transpose()?,
        certified_at: Some(stamp.at),
        national: !message.foreign_service_national,
        foreign_service_national: message.foreign_service_national,
    };
    let datasets = datasets("datasets", &message.datasets)?;
    let roles: BTreeSet<RoleId> = set("roles", &message.roles, ROLES_MAX, |text| role("roles", text))?;
    let right =
        |function: Function, dataset: &Dataset| AssignRight { function, agency: agency.clone(), dataset: *dataset };
    let assigns = functions("assigns", &message.assigns)?;
    let officer_id = Some(message.control_officer.as_str()).filter(|text| !text.is_empty());
    Ok(Profile {
        user: user("user", &message.user)?,
        agency: agency.clone(),
        category: coded!(Category, "category", message.category)?,
        state: AccountState::Active(stamp.clone()),
        standing,
        control_officer: officer_id.map(|text| user("control_officer", text)).transpose()?,
        supervisors: supervisors(&message.supervisors)?,
        stations: stations(&message.stations)?,
        roles: roles.into_iter().map(|role| (role, stamp.clone())).collect(),
        functions: functions("functions", &message.functions)?
            .into_iter()
            .map(|function| (function, stamp.clone()))
            .collect(),
        transactions: Vec::new(),
        frozen: false,
        assign: assigns.into_iter().flat_map(|function| datasets.iter().map(move |one| right(function, one))).collect(),
        datasets,
        proposed_assign: None,
        certificates: set("certificates", &message.certificates, CERTIFICATES_MAX, |name| Ok(name.to_string()))?,
        personal: Sealed { algorithm: 0, key: 0, nonce: [0; 12], ciphertext: Vec::new() },
        requested: stamp.clone(),
        last_activity: stamp.at,
        epoch: 0,
        version: 1,
    })
}

/// The founder's name, in the form in which it is encrypted.
pub fn name_of(message: &v1::Founder) -> &str {
    if message.name.is_empty() { &message.user } else { &message.name }
}
