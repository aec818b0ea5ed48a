//! The node's first run: it founds the cluster, enrols the founders and sets the profile and the controls.

use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::{write_atomically, write_secret};
use cli_base::system::{SystemClock, SystemEntropy};
use client::v1::change_user_request::Change;
use client::v1::propose_request::Bundle;
use client::v1::register_item::Item;
use client::{Client, v1};
use model::access::function::Function;
use model::access::governance::Control;
use model::access::people::Ceremony;
use model::access::session::banner_digest;
use model::base::ids::{ClusterId, UserId, to_hex};
use model::base::limits::DEADLINE_MAX_MS;
use model::base::time::{Clock, Entropy};
use model::cluster::feature::Feature;
use model::crypto::certificate::CertificateName;

use super::plan::{NODE_ID, Plan};
use super::{Administrator, CONTROLLER_USER, Draft, Person, REFRESH_USER};
use crate::child::Signals;
use crate::context::Context;
use crate::founding::{Agency, Founder, Founding, Role};
use crate::install::config::Kind;
use crate::install::first_start::FirstStart;
use crate::install::folder::{CONTEXT, INVITATION, SIGNING_KEY};
use crate::install::{consent, sections};
use crate::{founders, signing_key};

/// Returns the administrators, then the further founders. The node has stopped by then, whatever the result.
pub(super) async fn cluster(draft: &Draft) -> Result<Vec<Person>, CliError> {
    let Draft { plan, entropy, .. } = draft;
    // The secret is never stored.
    let secret = to_hex(&[entropy.sixteen(), entropy.sixteen()].concat());
    let digest = plan.folder.of(Kind::Node).join("founding.digest");
    write_atomically(&digest, to_hex(&Ceremony::signed(secret.as_bytes()).digest).as_bytes())?;
    let flags = founding_flags(draft.cluster(), &plan.node, plan.options.records_groups, &digest);
    let mut signals = Signals::new()?;
    let mut node = FirstStart::begin(&plan.config, &flags).await?;
    let steps = async {
        node.ready().await?;
        draft.found(&secret).await
    };
    let people = tokio::select! {
        people = Box::pin(steps) => people,
        () = signals.any() => Err(CliError::Failed("interrupted; run the command again".into())),
    };
    let stopped = node.stop().await;
    let people = people?;
    stopped?;
    std::fs::remove_file(&digest).map_err(|error| CliError::path(&digest, error))?;
    Ok(people)
}

/// The flags with which the node at an address starts a cluster. `digest` is the file that holds the digest of the
/// founding secret.
pub(crate) fn founding_flags(cluster: ClusterId, node: &str, records_groups: u16, digest: &Path) -> [String; 4] {
    [
        format!("--cluster-id={cluster}"),
        format!("--initial-members={NODE_ID}={node}"),
        format!("--records-groups={records_groups}"),
        format!("--founding-file={}", digest.display()),
    ]
}

fn founding(plan: &Plan, cluster: ClusterId) -> Result<Founding, CliError> {
    let options = &plan.options;
    let national = Vec::from_iter(options.administrators.iter().map(|it| it.user.clone()));
    let mut all = Vec::new();
    // Each administrator is the control officer of the previous one.
    for (it, control_officer) in options.administrators.iter().zip(national.iter().cycle().skip(1)) {
        let Administrator { user, name, investigation_completed, course_passed } = it.clone();
        all.push(Founder {
            name,
            stations: options.stations.clone(),
            investigation: "bi".to_string(),
            investigation_completed,
            course_passed,
            ..founders::administrator(plan.level, &user, control_officer)
        });
    }
    all.extend(options.founders.iter().cloned());
    for founder in all.iter_mut().filter(|founder| founder.signing_key.is_empty()) {
        let key = signing_key::read(&plan.folder.admin(&founder.user).join(SIGNING_KEY))?;
        founder.signing_key = key.verifier().to_string();
    }
    let mut roles =
        if options.is_screening() { founders::screening_roles(plan.level) } else { founders::roles(plan.level) };
    roles.extend(options.roles.iter().cloned());
    if plan.has(Kind::Refresh) {
        // Without `document-feed`, a feed with a URL would get the account suspended.
        roles.push(Role { id: REFRESH_USER.into(), functions: vec![Function::ListImport, Function::DocumentFeed] });
        all.push(refresh_account(options.station(), &national[0]));
    }
    for founder in &mut all {
        founder.certificates.push(CertificateName::user(cluster, UserId::new(&founder.user)?).to_string());
    }
    let agency =
        Agency { id: options.agency.clone(), name: options.agency_name.clone(), national_control_officers: national };
    Ok(Founding { agency, roles, founders: all })
}

/// The account that refreshes lists. It is a user account rather than a partner system, because a system needs an
/// agreement, and an agency cannot make an agreement with itself.
fn refresh_account(station: &str, control_officer: &str) -> Founder {
    let today = SystemClock.now().day().map(|day| day.to_string()).unwrap_or_default();
    Founder {
        user: REFRESH_USER.to_string(),
        name: "List refresh".to_string(),
        category: "general".to_string(),
        roles: vec![REFRESH_USER.to_string()],
        stations: vec![station.to_string()],
        datasets: vec!["tecs".to_string()],
        control_officer: control_officer.to_string(),
        investigation: "bi".to_string(),
        investigation_completed: today.clone(),
        course_passed: today,
        ..Founder::default()
    }
}

/// A client for a founder's folder. It acknowledges the banner without saving that, so the holder is still prompted
/// later.
pub(crate) fn client_of(dir: &Path) -> Result<Client, CliError> {
    let file = dir.join(CONTEXT);
    let (acknowledges, deadline_ms) = (Some(to_hex(&banner_digest())), Some(DEADLINE_MAX_MS));
    Context { acknowledges, deadline_ms, ..Context::read(&file)? }.client(&file)
}

pub(super) async fn set_up(
    plan: &Plan,
    cluster: ClusterId,
    secret: &str,
    entropy: &SystemEntropy,
) -> Result<Vec<Person>, CliError> {
    let founding = founding(plan, cluster)?;
    let national = &founding.agency.national_control_officers;
    let (first, second) = (client_of(&plan.folder.admin(&national[0]))?, client_of(&plan.folder.admin(&national[1]))?);
    first.found(founding.to_message()?, secret.as_bytes()).await?;

    let mut people = Vec::new();
    for founder in
        founding.founders.iter().filter(|founder| ![REFRESH_USER, CONTROLLER_USER].contains(&founder.user.as_str()))
    {
        // Enrolment takes a request from each of two administrators, and the first must not come from the account's own
        // holder.
        let by = if founder.user == national[0] { [&second, &first] } else { [&first, &second] };
        people.push(enrol(plan, by, founder, entropy).await?);
    }
    // An administrator may switch the controls on only under the small-team profile.
    if plan.small_team() || plan.options.controls {
        set_profile(&first, &second, true).await?;
    }
    if plan.options.controls {
        let on = Control::ALL.iter().map(ToString::to_string).collect();
        let item = Some(v1::RegisterItem { item: Some(Item::Controls(v1::ControlSet { on })) });
        first.put_register(v1::PutRegisterRequest { request_id: String::new(), item, expected_version: 0 }).await?;
        if !plan.small_team() {
            set_profile(&first, &second, false).await?;
        }
    }
    if plan.has(Kind::Refresh) && plan.level.has(Feature::PersonnelFiles) {
        let refresh = client_of(&plan.folder.of(Kind::Refresh))?;
        consent::agree_to_level_one(&refresh).await?;
        refresh.log_off(true).await?;
    }
    first.log_off(true).await?;
    second.log_off(true).await?;
    Ok(people)
}

/// Creates a founder's sign-in link for the portal. Without a portal there is no link, and the founder logs on with
/// their certificate.
async fn enrol(plan: &Plan, by: [&Client; 2], founder: &Founder, entropy: &SystemEntropy) -> Result<Person, CliError> {
    let (user, dir) = (founder.user.clone(), plan.folder.admin(&founder.user));
    let mut link = None;
    if let Some(portal) = plan.config.section(Kind::Portal).and_then(sections::url) {
        let secret = to_hex(&entropy.sixteen());
        let expected_version = by[0].get_user(v1::GetUserRequest { user: user.clone() }).await?.version;
        let change = Some(Change::Enrol(Ceremony::of(secret.as_bytes()).digest.to_vec()));
        let request_id = String::new();
        change_by_both(by, v1::ChangeUserRequest { request_id, user: user.clone(), expected_version, change }).await?;
        let station = founder.stations.first().map_or("", String::as_str);
        let invitation_link = portal::invitation::link(&portal, &user, &plan.options.agency, station, &secret);
        write_secret(&dir.join(INVITATION), format!("{invitation_link}\n"))?;
        link = Some(invitation_link);
    }
    Ok(Person { user, context: dir.join(CONTEXT), signing_key: dir.join(SIGNING_KEY), link })
}

/// Changes an account as the first administrator. If the change needs two people, repeats it as the second.
pub(crate) async fn change_by_both(
    [first, second]: [&Client; 2],
    request: v1::ChangeUserRequest,
) -> Result<v1::ChangeResponse, client::ClientError> {
    match first.change_user(request.clone()).await {
        Err(error) if error.code == model::base::error::RefusalCode::SecondPerson.code() => {
            second.change_user(request).await
        }
        answer => answer,
    }
}

pub(crate) async fn set_profile(first: &Client, second: &Client, small_team: bool) -> Result<(), CliError> {
    enact(first, second, Bundle::Profile(v1::ProposedProfile { small_team })).await
}

/// One administrator proposes a bundle, and the other's approval must make it take effect.
pub(crate) async fn enact(first: &Client, second: &Client, bundle: Bundle) -> Result<(), CliError> {
    let id = first.propose(v1::ProposeRequest { request_id: String::new(), bundle: Some(bundle) }).await?.id;
    let text = second.get_proposal(v1::GetProposalRequest { id: id.clone() }).await?.proposal.unwrap_or_default().text;
    let done = second.approve_proposal(v1::ApproveProposalRequest { request_id: String::new(), id, text }).await?;
    match done.change.as_str() {
        "approved" => Ok(()),
        _ => Err(CliError::Failed(format!("the proposal {} needs more than the two administrators", done.id))),
    }
}
