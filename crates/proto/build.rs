//! Generates messages, clients and the peer service. The public *server* is generated in `node/`, where an answer that
//! was not released by the audit pipeline does not compile.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use heck::{ToShoutySnakeCase, ToSnakeCase, ToUpperCamelCase};
use protox::prost_reflect::{DescriptorPool, FieldDescriptor, MessageDescriptor};

/// The fields whose stored text is reworded for callers, each with the function of `model::base::wording` that does it.
/// Audit digests cover the reworded screening and inspection answers, so the entries for those must not change.
const REWORDED: [(&str, &str); 18] = [
    ("BatchResponse.error", "plain_error"),
    ("DeadLetter.reason", "plain_error"),
    ("DisclosureEntry.nature", "plain_answer"),
    ("DocumentCheck.note", "plain_answer"),
    ("FindResponse.unchecked", "plain_answer"),
    ("ImportRejection.reason", "plain_error"),
    ("InspectResponse.reason", "plain_answer"),
    ("InspectResponse.unchecked", "plain_answer"),
    ("OpenReferral.reason", "plain_answer"),
    ("PassengerFinding.reason", "plain_answer"),
    ("QueryRecord.reason", "plain_answer"),
    ("ScreenResponse.unchecked", "plain_answer"),
    ("SecondaryDetails.reason", "plain_answer"),
    ("SubmitManifestResponse.error", "plain_error"),
    ("TravellerAnswer.reason", "plain_answer"),
    ("Verdict.reason", "plain_answer"),
    ("Verdict.unchecked", "plain_answer"),
    ("Warning.text", "plain_answer"),
];

/// Holds a reconstructed answer, which must stay exactly as it was given.
const NEVER_REWORDED: &str = "ShownResponse";

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let files = std::fs::read_dir("portcullis/v1")?.map(|file| Ok(file?.path()));
    let mut files = files.collect::<std::io::Result<Vec<_>>>()?;
    files.retain(|file| file.extension().is_some_and(|extension| extension == "proto"));
    files.sort();
    let public = protox::compile(files, ["."])?;
    let out = std::path::PathBuf::from(std::env::var("OUT_DIR")?);
    std::fs::write(out.join("portcullis.bin"), prost_types_encode(&public))?;
    let pool = DescriptorPool::from_file_descriptor_set(public.clone())?;
    std::fs::write(out.join("wording.rs"), reword_impls(&pool)?)?;
    std::fs::write(out.join("json.rs"), json_impls(&pool))?;
    // Record which responses carry an audit reference, so that a client can keep receipts for any call.
    let messages = public.file.iter().flat_map(|file| &file.message_type);
    let audited: BTreeMap<&str, &str> = messages
        .filter_map(|message| {
            let audit = message.field.iter().find(|field| field.type_name() == ".portcullis.v1.AuditRef")?;
            Some((message.name(), audit.name()))
        })
        .collect();
    let mut calls: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for service in public.file.iter().flat_map(|file| &file.service) {
        for method in &service.method {
            let answer = method.output_type().rsplit('.').next().unwrap_or_default();
            let calls = calls.entry(answer).or_default();
            // A receipt is labelled with the calls that return its response type. These newer calls reuse the types of
            // older ones, and are left out so that the labels stay as they were released.
            let is_shared = service.name() == "PersonScreening"
                || (service.name() == "Papers" && ["Create", "Update", "Feed"].contains(&method.name()))
                || (service.name() == "Entities" && ["Screen", "Get"].contains(&method.name()));
            calls.extend((!is_shared).then(|| format!("{}.{}", service.name(), method.name())));
        }
    }
    let answers = calls.into_iter().map(|(answer, calls)| {
        let evidence = match audited.get(answer) {
            Some(audit) => format!("Some(({:?}, self.{audit}.as_ref()?))", calls.join(" or ")),
            None => "None".to_string(),
        };
        format!(
            "impl Answer for v1::{answer} {{ fn evidence(&self) -> Option<(&'static str, &v1::AuditRef)> {{ {evidence} }} }}\n"
        )
    });
    std::fs::write(out.join("answers.rs"), answers.collect::<String>())?;
    let mut rpc = String::new();
    for service in public.file.iter().flat_map(|file| &file.service) {
        writeln!(rpc, "pub mod {} {{", service.name().to_snake_case())?;
        for call in service.method.iter().filter(|call| !call.client_streaming() && !call.server_streaming()) {
            let [input, output] =
                [call.input_type(), call.output_type()].map(|name| name.replace(".portcullis.v1.", "crate::v1::"));
            let (name, path) =
                (call.name().to_shouty_snake_case(), format!("/portcullis.v1.{}/{}", service.name(), call.name()));
            writeln!(rpc, "pub const {name}: super::Rpc<{input}, {output}> = super::Rpc::new({path:?});")?;
        }
        writeln!(rpc, "}}")?;
    }
    std::fs::write(out.join("rpc.rs"), rpc)?;
    // Messages that hold secrets have a redacting `Debug` (src/secret.rs).
    let secret = ["Factors", "PasskeyRequest", "SingleSignOnRequest", "SetPasswordRequest", "SetPasswordResponse"]
        .map(|name| format!(".portcullis.v1.{name}"));
    let secret = secret.into_iter().chain([".portcullis.v1.SetPasswordRequest.by".to_string()]);
    let public_code = tonic_prost_build::configure().build_server(false).build_transport(false).skip_debug(secret);
    let peer = protox::compile(["portcullis/peer/v1/peer.proto"], ["."])?;
    let mut protocol = Vec::new();
    for file in public.file.iter().chain(&peer.file) {
        let mut messages: Vec<_> = file.message_type.iter().map(|it| (file.package().to_string(), it)).collect();
        while let Some((within, message)) = messages.pop() {
            let name = format!("{within}.{}", message.name());
            for field in &message.field {
                let kind = if field.type_name().is_empty() { field.r#type().as_str_name() } else { field.type_name() };
                protocol.push(format!(
                    "{name} {} {} {} {kind}\n",
                    field.number(),
                    field.name(),
                    field.label().as_str_name()
                ));
            }
            for (of, value) in message.enum_type.iter().flat_map(|of| of.value.iter().map(move |value| (of, value))) {
                protocol.push(format!("{name}.{} {} {}\n", of.name(), value.number(), value.name()));
            }
            messages.extend(message.nested_type.iter().map(|nested| (name.clone(), nested)));
        }
        for (service, call) in file.service.iter().flat_map(|of| of.method.iter().map(move |call| (of, call))) {
            let stream = |is: bool| if is { "stream " } else { "" };
            let (input, output) = (stream(call.client_streaming()), stream(call.server_streaming()));
            let name = format!("{}.{}/{}", file.package(), service.name(), call.name());
            protocol.push(format!("{name} {input}{} {output}{}\n", call.input_type(), call.output_type()));
        }
    }
    protocol.sort();
    std::fs::write(out.join("protocol.txt"), protocol.concat().replace("LABEL_", "").replace("TYPE_", ""))?;
    public_code.compile_fds(public)?;
    tonic_prost_build::configure().build_transport(false).bytes(".").compile_fds(peer)?;
    let key_service = protox::compile(["kms/v2/api.proto"], ["."])?;
    // Both hold key material, which their `Debug` omits.
    let secret = [".v2.DecryptResponse", ".v2.EncryptRequest"];
    tonic_prost_build::configure().build_transport(false).btree_map(".").skip_debug(secret).compile_fds(key_service)?;
    println!("cargo:rerun-if-changed=portcullis");
    println!("cargo:rerun-if-changed=kms");
    Ok(())
}

/// A call of `json!` in `src/json.rs` for every public message.
fn json_impls(pool: &DescriptorPool) -> String {
    let call = |message: MessageDescriptor| {
        let module = message.parent_message().map(|parent| format!("{}::", parent.name().to_snake_case()));
        let (module, name) = (module.unwrap_or_default(), message.name().to_upper_camel_case());
        format!("json!(v1::{module}{name}, {:?});\n", message.full_name())
    };
    pool.all_messages().filter(|it| it.package_name() == "portcullis.v1" && !it.is_map_entry()).map(call).collect()
}

/// Implements `Reword` for every public message, so that a new message that nests a reworded one needs no code.
fn reword_impls(pool: &DescriptorPool) -> Result<String, Box<dyn std::error::Error>> {
    let is_public = |it: &MessageDescriptor| it.package_name() == "portcullis.v1" && it.parent_message().is_none();
    let messages: Vec<_> = pool.all_messages().filter(is_public).collect();
    let mut functions = BTreeMap::new();
    for (field, function) in REWORDED {
        let name = format!("portcullis.v1.{field}");
        if !messages.iter().any(|message| message.fields().any(|it| it.full_name() == name)) {
            return Err(format!("REWORDED names the unknown field {field}").into());
        }
        functions.insert(name, function);
    }
    let is_affected = |field: &FieldDescriptor, affected: &BTreeSet<String>| {
        let nests_one = field.kind().as_message().is_some_and(|it| affected.contains(it.name()));
        field.parent_message().name() != NEVER_REWORDED && (nests_one || functions.contains_key(field.full_name()))
    };
    let mut affected = BTreeSet::new();
    while let Some(message) = messages
        .iter()
        .find(|it| !affected.contains(it.name()) && it.fields().any(|field| is_affected(&field, &affected)))
    {
        affected.insert(message.name().to_string());
    }
    let mut code = String::new();
    for message in &messages {
        let mut body = String::new();
        for field in message.fields().filter(|field| is_affected(field, &affected)) {
            let (name, function) = (field.name(), functions.get(field.full_name()));
            let statement = function.map_or("it.reword();".to_string(), |it| format!("reword(it, {it});"));
            let binding = match field.containing_oneof() {
                Some(oneof) if !field.field_descriptor_proto().proto3_optional() => {
                    let (module, of) = (message.name().to_snake_case(), oneof.name().to_upper_camel_case());
                    let variant = name.to_upper_camel_case();
                    format!("if let Some(v1::{module}::{of}::{variant}(it)) = &mut self.{}", oneof.name())
                }
                _ if field.is_list() => format!("for it in &mut self.{name}"),
                _ if field.supports_presence() => format!("if let Some(it) = &mut self.{name}"),
                _ => {
                    writeln!(body, "let it = &mut self.{name}; {statement}")?;
                    continue;
                }
            };
            writeln!(body, "{binding} {{ {statement} }}")?;
        }
        let method = if body.is_empty() { body } else { format!("fn reword(&mut self) {{\n{body}}}") };
        writeln!(code, "impl Reword for v1::{} {{ {method} }}", message.name().to_upper_camel_case())?;
    }
    Ok(code)
}

fn prost_types_encode(set: &impl prost::Message) -> Vec<u8> {
    set.encode_to_vec()
}
