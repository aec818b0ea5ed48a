//! The envelope of every message.

use xml::{Node, escaped};

use crate::error::{Error, invalid};

/// The largest reply.
pub const BYTES_MAX: usize = 1 << 20;

const NAMESPACES: &str = concat!(
    r#"xmlns:n2="http://www.nlets.org/niem/1.0" xmlns:nh2="http://www.nlets.org/niem/nlets-hdr/1.0" "#,
    r#"xmlns:nc="http://niem.gov/niem/niem-core/2.0" xmlns:j="http://niem.gov/niem/domains/jxdm/4.1""#,
);

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Header {
    pub key: String,
    pub from: String,
    pub to: String,
    /// The sender's mark, which the reply repeats.
    pub control: String,
}

/// XML inside the elements of a path such as `nc:PersonName/nc:PersonFullName`. Nlets refuses empty elements, so
/// nothing is written around nothing.
pub fn wrap(path: &str, xml: &str) -> String {
    if xml.is_empty() {
        return String::new();
    }
    path.rsplit('/').fold(xml.to_string(), |inner, name| format!("<{name}>{inner}</{name}>"))
}

/// A text inside the elements of a path.
pub fn element(path: &str, text: &str) -> String {
    wrap(path, &escaped(text))
}

fn only<'a>(parent: &'a Node, name: &'static str) -> Result<&'a Node, Error> {
    match parent.at(&[name])[..] {
        [one] => Ok(one),
        [] => Err(invalid(name, "is missing")),
        _ => Err(invalid(name, "is repeated")),
    }
}

impl Header {
    pub fn write(&self, data: &str) -> String {
        let fields = [
            element("nh2:MessageKeyCodeText", &self.key),
            element("nh2:OriginatingORIID", &self.from),
            element("nh2:DestinationORIID", &self.to),
            element("nh2:DocumentControlFieldText", &self.control),
        ];
        let (header, key) = (wrap("n2:NLETSMessageHeader", &fields.concat()), &self.key);
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<n2:NLETS {NAMESPACES} n2:version=\"4.00\">{header}\
             <n2:NLETSInquiryData n2:key=\"{key}\">{data}</n2:NLETSInquiryData></n2:NLETS>\n"
        )
    }

    pub fn read(root: &Node) -> Result<Self, Error> {
        if root.name != "NLETS" {
            return Err(invalid("the root element", "must be NLETS"));
        }
        let header = only(root, "NLETSMessageHeader")?;
        let value = |name| only(header, name)?.line().map(|it| it.to_uppercase()).ok_or(invalid(name, "is empty"));
        Ok(Self {
            key: value("MessageKeyCodeText")?,
            from: value("OriginatingORIID")?,
            to: value("DestinationORIID")?,
            control: value("DocumentControlFieldText")?,
        })
    }

    /// The sender and the data of a message, if it is the reply to the one with this header.
    pub fn reply<'a>(&self, root: &'a Node) -> Result<(String, &'a Node), Error> {
        let reply = Self::read(root)?;
        let state: String = self.to.chars().take(2).collect();
        // These two destinations are services, whose replies come from other agencies.
        let is_service = matches!(self.to.as_str(), "NL" | "IP");
        let faults = [
            (reply.control != self.control, "DocumentControlFieldText", "is that of another query"),
            (reply.to != self.from, "DestinationORIID", "is not ours"),
            (reply.key != self.key.replace('Q', "R"), "MessageKeyCodeText", "is not the reply to this kind of query"),
            (!is_service && !reply.from.starts_with(&state), "OriginatingORIID", "is not of the state that was asked"),
            (root.children.len() > 2 || root.line().is_some(), "NLETS", "has more than a header and one response"),
        ];
        match faults.into_iter().find(|(applies, ..)| *applies) {
            Some((_, field, cause)) => Err(invalid(field, cause)),
            None => Ok((reply.from, only(root, "NLETSResponseData")?)),
        }
    }
}
