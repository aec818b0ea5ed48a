//! Random requests for any call, by the names and types of its fields. A new call needs no entry here.

use generator::Rng;
use model::access::function::Function;
use model::access::team::BuiltInRole;
use model::records::record::Dataset;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor};
use serde_json::{Value, json};

use super::account::{api_key_digest, invitation, spare_key};
use super::api::{self, Answer};
use super::insider::{NEW_ID, NEXT_VERSION, Step, VERSION};
use super::installation::{ADMINISTRATOR, AGENCY, PARTNER, PORT, SYSTEM, day, users};
use super::records::{BY_NAME, FEED, FEED_SOURCE, LIST, PLATE, Traveller, everybody, lookouts};

/// Fields that are always set. The others are set by chance.
const KEYS: [&str; 10] =
    ["id", "record", "lookout", "user", "source", "expected_version", "question", "reason", "wait_ms", "interface"];
/// Parts of the names of fields that are never set, so that no node is given an address to connect to.
const ADDRESSES: [&str; 4] = ["address", "host", "url", "endpoint"];
const DEPTH_MAX: usize = 5;

/// Valid values by field name. They avoid a refusal and a retry, or are needed because the refusal lists none.
const CODES: [(&str, &[&str]); 18] = [
    ("action", &["refer", "information-only"]),
    ("budgets", &["{}", r#"{"vetting": 1000}"#]),
    ("class", &["lookout", "travel-document"]),
    ("decision", &["approve", "reject", "withdraw"]),
    ("disposition", &["admitted", "referred"]),
    ("group", &["", "records-0", "audit-0"]),
    ("lane", &["1"]),
    ("level", &["1", "3", "4"]),
    ("name", &["first", "second"]),
    ("nationality", &["MEX"]),
    ("phrase", &["false floor"]),
    ("purpose", &["primary", "investigation"]),
    ("purposes", &["primary", "investigation"]),
    ("reason", &["It is urgent"]),
    ("status", &["valid", "stolen"]),
    ("step", &["approve", "off-primary", "satisfy", "recertify"]),
    ("table", &["countries", "dispositions", "referrals", "cautions", "plate-jurisdictions"]),
    ("topics", &["lookouts", "secondary", "notices", "lanes"]),
];

#[derive(Clone)]
pub struct Generator {
    /// Our own generator, so that no library update changes its sequence.
    rng: Rng,
    /// Whom the request is mostly about.
    focus: Traveller,
}

impl Generator {
    pub fn new(seed: u64, name: &str) -> Self {
        let mut generator = Self { rng: Rng::from_state(seed), focus: BY_NAME };
        for byte in name.bytes() {
            generator.rng = Rng::from_state(generator.rng.next_u64() ^ u64::from(byte));
        }
        generator
    }

    pub fn below(&mut self, bound: usize) -> usize {
        self.rng.below(bound)
    }

    pub fn chance(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    pub fn pick<T: Clone>(&mut self, all: &[T]) -> T {
        all[self.below(all.len())].clone()
    }

    /// 32 hexadecimal digits.
    pub fn digits(&mut self) -> String {
        format!("{:016x}{:016x}", self.rng.next_u64(), self.rng.next_u64())
    }

    /// A random step of a call, about somebody.
    pub fn step(&mut self, by: &'static str, call: &str, focus: Traveller) -> Step {
        self.focus = focus;
        let purpose = if self.chance(25) { "primary" } else { "investigation" };
        let corrector = Some(Self { rng: Rng::from_state(self.rng.next_u64()), focus });
        Step { by, purpose, call: call.into(), request: self.request(call), corrector }
    }

    /// Copies a third of the scripts, and gives one field of one step in each copy a new random value.
    pub fn mutations(&mut self, scripts: &[Vec<Step>]) -> Vec<Vec<Step>> {
        let mut mutations = Vec::new();
        for _ in 0..scripts.len() / 3 {
            let mut script = self.pick(scripts);
            let at = self.below(script.len());
            let Step { call, request, .. } = &mut script[at];
            let pointer = match api::each(request).len() {
                0 => String::new(),
                messages => format!("/{}", self.below(messages)),
            };
            self.focus = self.pick(&everybody());
            self.mutate(api::service_of(call), &api::method(call).input(), request.pointer_mut(&pointer).unwrap());
            mutations.push(script);
        }
        mutations
    }

    /// The steps of the scripts, with the scripts in a random order.
    pub fn shuffled(&mut self, mut scripts: Vec<Vec<Step>>) -> Vec<Step> {
        let mut steps = Vec::new();
        while !scripts.is_empty() {
            let at = self.below(scripts.len());
            steps.extend(scripts.swap_remove(at));
        }
        steps
    }

    /// Changes the field that a refusal names, to one of the codes that it lists if there are any.
    pub fn correct(&mut self, call: &str, request: &mut Value, refusal: &Answer) {
        let listed = refusal.error_text().split_once("one of ").map(|(_, codes)| codes);
        let codes = Vec::from_iter(listed.into_iter().flat_map(|codes| codes.split(", ")));
        let (service, input) = (api::service_of(call), api::method(call).input());
        if !(request.is_object() && self.correct_field(service, &input, request, refusal.field(), &codes)) {
            *request = self.request(call);
        }
    }

    /// Corrects the field at `path`, such as `steps[1].exam.kind`. Returns false if the message has no such field.
    fn correct_field(
        &mut self,
        service: &str,
        descriptor: &MessageDescriptor,
        message: &mut Value,
        path: &str,
        codes: &[&str],
    ) -> bool {
        let (first, rest) = path.split_once('.').unwrap_or((path, ""));
        let (name, index) = first.trim_end_matches(']').split_once('[').unwrap_or((first, "0"));
        let Some(field) = descriptor.get_field_by_name(name).filter(may_be_generated) else { return false };
        if let Kind::Message(inner) = field.kind()
            && let Some(nested) = message.pointer_mut(&pointer(&field, index))
            && self.correct_field(service, &inner, nested, rest, codes)
        {
            return true;
        }
        if matches!(field.kind(), Kind::String) && !codes.is_empty() {
            set(message, &field, self.pick(codes).into());
        } else if message.get(name).is_some() && self.chance(70) {
            message.as_object_mut().unwrap().remove(name);
        } else {
            set(message, &field, self.value(service, &field, 1));
        }
        true
    }

    fn mutate(&mut self, service: &str, descriptor: &MessageDescriptor, message: &mut Value) {
        let fields = Vec::from_iter(descriptor.fields().filter(may_be_generated));
        if fields.is_empty() {
            return;
        }
        let field = self.pick(&fields);
        if let Kind::Message(inner) = field.kind()
            && let Some(nested) = message.pointer_mut(&pointer(&field, "0"))
        {
            self.mutate(service, &inner, nested);
        } else {
            set(message, &field, self.value(service, &field, 1));
        }
    }

    fn request(&mut self, call: &str) -> Value {
        let (service, method) = (api::service_of(call), api::method(call));
        let input = method.input();
        if !method.is_client_streaming() {
            return self.message(service, &input, 0);
        }
        // A stream gets one message for each `oneof` alternative, in declaration order, such as begin, batch and
        // finish.
        let mut stream = Vec::new();
        for field in input.fields().filter(|field| may_be_generated(field) && !alternatives(field).is_empty()) {
            let mut message = json!({});
            set(&mut message, &field, self.value(service, &field, 1));
            stream.push(message);
        }
        if stream.is_empty() {
            stream.push(self.message(service, &input, 0));
        }
        stream.into()
    }

    fn message(&mut self, service: &str, descriptor: &MessageDescriptor, depth: usize) -> Value {
        if self.chance(85)
            && let Some(sample) = self.sample(descriptor.name())
        {
            return sample;
        }
        let (mut message, density) = (json!({}), self.pick(&[20, 60, 90]));
        let mut chosen = Vec::new();
        for oneof in descriptor.oneofs().filter(|oneof| !oneof.is_synthetic()) {
            chosen.push(self.pick(&Vec::from_iter(oneof.fields())));
        }
        for field in descriptor.fields().filter(|field| depth < DEPTH_MAX && may_be_generated(field)) {
            let is_set = match alternatives(&field).is_empty() {
                true => KEYS.contains(&field.name()) || self.chance(density),
                false => chosen.contains(&field),
            };
            if is_set {
                set(&mut message, &field, self.value(service, &field, depth + 1));
            }
        }
        message
    }

    /// A valid message of a type that many calls take.
    fn sample(&mut self, name: &str) -> Option<Value> {
        let focus = self.focus;
        Some(match name {
            "Lookout" => focus.new_lookout(),
            "Subject" => focus.new_subject(),
            "Traveller" | "CasePerson" => focus.presented(),
            "ScreenRequest" => self.pick(&[focus.query(), focus.presented(), json!({"document": focus.passport})]),
            "ScreenEntityRequest" => json!({"names": [focus.name], "birth_dates": [focus.born]}),
            "TravelDocument" => focus.document(self.pick(&["valid", "lost"])),
            "Personal" => json!({"name": "Kim Lee"}),
            "Policies" => {
                let threshold = self.pick(&[0.6, 0.95, 1.0]);
                json!({"version": NEXT_VERSION, "policies": [{"name": "tuning", "threshold": threshold}]})
            }
            _ => return None,
        })
    }

    /// One value or element of a field.
    fn value(&mut self, service: &str, field: &FieldDescriptor, depth: usize) -> Value {
        match (field.kind(), field.name()) {
            (Kind::Message(descriptor), _) => self.message(service, &descriptor, depth),
            (Kind::String, name) => self.text(service, name).into(),
            (Kind::Bytes, name) if name.contains("key") => spare_key().into(),
            (Kind::Bytes, _) => invitation().into(),
            (Kind::Bool, _) => self.chance(50).into(),
            (Kind::Double | Kind::Float, _) => json!(self.pick(&[0.6, 0.95, 1.0])),
            (Kind::Enum(_), _) => json!(0),
            (_, "expected_version") => VERSION.into(),
            (_, "wait_ms") => json!(1),
            (_, "page_size" | "limit") => json!(self.pick(&[2, 20])),
            (_, "percent") => json!(self.pick(&[5, 50, 100])),
            _ => self.below(3).into(),
        }
    }

    fn text(&mut self, service: &str, field: &str) -> String {
        let is_about_people = !["Jobs", "Interfaces", "Register", "Matching", "Exchange"].contains(&service);
        match field {
            "id" => self.id(service),
            "lookout" | "lookouts" => self.lookout(),
            "record" | "records" | "other" | "parent" => self.record(),
            "from" | "to" if service == "Links" => self.record(),
            "crossing" | "crossings" => "$crossing".into(),
            "subscription" => "$Subscriptions/Create.id".into(),
            "case" => "$Disclosures/Request.id".into(),
            "receipt" | "receipts" => self.pick(&["$receipt", "$audit.receipt"]).into(),
            "encounter" => self.pick(&[NEW_ID, "$any.encounter"]).into(),
            "page_token" => self.pick(&["", "", "$any.next_page_token"]).into(),
            "import_id" | "job" => self.digits(),
            "sha256" => api_key_digest(),
            "source" | "sources" | "lists" => self.pick(&[LIST, LIST, FEED, FEED_SOURCE, "another"]).into(),
            "source_ref" | "kept" => self.focus.label.into(),
            "name" | "names" | "full" | "surname" if is_about_people => self.focus.name.into(),
            "birth_date" | "birth_dates" => self.focus.born.into(),
            "document" | "documents" | "number" => self.focus.passport.into(),
            "plate" | "plates" => PLATE.into(),
            "user" | "users" | "officer" | "to_users" => self.pick(&users()).into(),
            "control_officer" => ADMINISTRATOR.into(),
            "supervisors" => BuiltInRole::Supervisor.to_string(),
            "agency" | "owner" | "to_agency" => self.pick(&[AGENCY, PARTNER]).into(),
            "agreement" | "system" => SYSTEM.into(),
            "port" | "stations" => PORT.into(),
            "role" | "roles" | "built_in_role" => self.pick(BuiltInRole::ALL).to_string(),
            "function" | "functions" | "verbs" => self.pick(Function::ALL).to_string(),
            "dataset" | "datasets" => self.pick(Dataset::ALL).to_string(),
            "from" | "since" | "first_day" | "effective" | "occurred" | "received" | "completed" => day(-1),
            "day" | "on" => day(0),
            "to" | "until" | "last_day" | "expires" => day(2),
            _ => match CODES.iter().find(|(name, _)| *name == field) {
                Some((_, codes)) => self.pick::<&str>(codes).into(),
                None => {
                    let guesses =
                        [format!("$any.{field}"), "$last.id".into(), self.pick(&users()).into(), "word".into()];
                    self.pick(&guesses)
                }
            },
        }
    }

    fn id(&mut self, service: &str) -> String {
        if self.chance(10) {
            return self.record();
        }
        let ids: &[&str] = match service {
            "Lookouts" | "LookoutEdits" | "LookoutChecks" | "Inquiries" | "Entities" => return self.lookout(),
            "Persons" | "Links" => return self.record(),
            "Agencies" => &[AGENCY, PARTNER],
            "Documents" => &["$stolen", "$fed-stolen"],
            "Subjects" => &["$subject", "$note"],
            "Cases" | "Secondary" => &["$inspection", "$report"],
            "Redress" | "AccessRequests" => &["$redress"],
            "Primary" => &["$crossing", "$referral"],
            "Flights" | "Arrivals" => &["$flight", "$passenger"],
            "Proposals" => &["$proposals.id", "$Proposals/Propose.id"],
            _ => &["$last.id", "$last.id", "$any.id"],
        };
        self.pick(ids).into()
    }

    fn lookout(&mut self) -> String {
        let lookouts = lookouts();
        if lookouts.contains(&self.focus) { self.focus.id() } else { self.pick(&lookouts).id() }
    }

    fn record(&mut self) -> String {
        if self.chance(50) { self.focus.id() } else { self.pick(&everybody()).id() }
    }
}

fn may_be_generated(field: &FieldDescriptor) -> bool {
    let name = field.name();
    !field.is_map() && !["request_id", "add"].contains(&name) && !ADDRESSES.iter().any(|part| name.contains(part))
}

/// The fields of its `oneof`, if it is in one.
fn alternatives(field: &FieldDescriptor) -> Vec<FieldDescriptor> {
    let oneof = field.containing_oneof().filter(|oneof| !oneof.is_synthetic());
    oneof.map(|oneof| Vec::from_iter(oneof.fields())).unwrap_or_default()
}

/// Where a field's value or element is in its message.
fn pointer(field: &FieldDescriptor, index: &str) -> String {
    if field.is_list() { format!("/{}/{index}", field.name()) } else { format!("/{}", field.name()) }
}

/// Sets a field, and clears the other fields of its `oneof`. A repeated field gets the value as its only element.
fn set(message: &mut Value, field: &FieldDescriptor, value: Value) {
    let fields = message.as_object_mut().unwrap();
    for other in alternatives(field) {
        fields.remove(other.name());
    }
    fields.insert(field.name().into(), if field.is_list() { Value::Array(vec![value]) } else { value });
}
