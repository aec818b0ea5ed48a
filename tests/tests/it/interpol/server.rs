//! A server of INTERPOL's notices on loopback. It has the same notices for each kind.

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};

use serde_json::{Value, json};

/// The most results of a query, over all its pages.
const CAP: usize = 160;
const PAGE_SIZE_MAX: usize = 60;

#[derive(Clone)]
pub struct Notice {
    pub number: usize,
    pub forename: String,
    pub name: String,
    /// In 2020.
    pub age: Option<usize>,
    pub nationality: &'static str,
    pub pictures: Vec<u32>,
}

impl Notice {
    /// A man who was born on 4 March 1981, with one picture.
    pub fn new(number: usize, forename: &str, name: &str) -> Self {
        let (forename, name, pictures) = (forename.into(), name.into(), vec![100 + number as u32]);
        Self { number, forename, name, age: Some(39), nationality: "FR", pictures }
    }

    fn matches(&self, filter: &str, value: &str) -> bool {
        match filter {
            "name" => self.name.contains(value),
            "forename" => self.forename.contains(value),
            "nationality" => self.nationality == value,
            "sexId" => value == "M",
            "arrestWarrantCountryId" => value == "DE",
            "unReference" => format!("QDi.{}", self.number).contains(value),
            "ageMin" => self.age.is_some_and(|age| age >= value.parse::<usize>().unwrap()),
            "ageMax" => self.age.is_some_and(|age| age <= value.parse::<usize>().unwrap()),
            _ => true,
        }
    }
}

/// Answers the requests whose target ends with a text by this status and these headers, a number of times.
pub struct Fault(pub &'static str, pub &'static str, pub usize);

#[derive(Default)]
pub struct State {
    /// Where links lead.
    pub origin: String,
    pub notices: Vec<Notice>,
    pub faults: Vec<Fault>,
    /// The target and body of each answer.
    pub log: Vec<(String, Vec<u8>)>,
}

pub struct Server {
    origin: String,
    state: Arc<Mutex<State>>,
}

impl Server {
    pub fn start(notices: Vec<Notice>) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let origin = format!("http://{}", listener.local_addr().unwrap());
        let state = Arc::new(Mutex::new(State { origin: origin.clone(), notices, ..State::default() }));
        let shared = state.clone();
        std::thread::spawn(move || {
            for mut stream in listener.incoming().map_while(Result::ok) {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
                let Some(target) = head.first().and_then(|line| line.split(' ').nth(1)) else { continue };
                let (status, body) = shared.lock().unwrap().answer(target);
                let head = format!("HTTP/1.1 {status}\r\nConnection: close\r\nContent-Length: {}\r\n\r\n", body.len());
                drop(stream.write_all(&[head.into_bytes(), body].concat()));
            }
        });
        Self { origin, state }
    }

    pub fn url(&self, kind: &str) -> String {
        format!("{}/notices/v1/{kind}", self.origin)
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// The number of requests whose target has this text.
    pub fn requests(&self, text: &str) -> usize {
        self.state().log.iter().filter(|(target, _)| target.contains(text)).count()
    }
}

impl State {
    fn answer(&mut self, target: &str) -> (&'static str, Vec<u8>) {
        let fault = self.faults.iter_mut().find(|fault| fault.2 > 0 && target.ends_with(fault.0));
        let answer = match fault {
            Some(Fault(_, status, times)) => {
                *times -= 1;
                (*status, Vec::new())
            }
            None => self.body(target).map_or(("404 Not Found", Vec::new()), |body| ("200 OK", body)),
        };
        self.log.push((target.to_string(), answer.1.clone()));
        answer
    }

    fn body(&self, target: &str) -> Option<Vec<u8>> {
        let (path, query) = target.split_once('?').unwrap_or((target, ""));
        let path = path.strip_prefix("/notices/v1/")?.replace("un/persons/", "un/");
        let notice = |id: &str| self.notices.iter().find(|notice| id == format!("2020-{}", notice.number));
        let reply = match path.split('/').collect::<Vec<_>>()[..] {
            [kind] => self.page(kind, query),
            [kind, id] => self.details(kind, notice(id)?),
            [kind, id, "images"] => self.images(kind, notice(id)?),
            // The header of a PNG that is as wide as its id.
            [_, _, "images", picture] => {
                let width = picture.parse::<u32>().ok()?.to_be_bytes();
                return Some(
                    [&b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR"[..], &width[..], &[0, 0, 0, 1, 8, 0, 0, 0, 0][..]].concat(),
                );
            }
            _ => return None,
        };
        Some(reply.to_string().into_bytes())
    }

    fn page(&self, kind: &str, query: &str) -> Value {
        let terms = Vec::from_iter(query.split('&').filter_map(|term| term.split_once('=')));
        let number = |name: &str| terms.iter().find(|term| term.0 == name).map(|term| term.1.parse::<usize>().unwrap());
        let all = Vec::from_iter(self.notices.iter().filter(|it| terms.iter().all(|term| it.matches(term.0, term.1))));
        let size = number("resultPerPage").unwrap_or(20).min(PAGE_SIZE_MAX);
        let last = all.len().min(CAP).div_ceil(size).max(1);
        let page = number("page").unwrap_or(1).min(last);
        let shown = all.iter().take(CAP).skip((page - 1) * size).take(size);
        let link = |page: usize| {
            let query = query.rsplit_once("&page=").map_or(query, |(rest, _)| rest);
            json!({ "href": format!("{}/notices/v1/{kind}?{query}&page={page}", self.origin) })
        };
        let mut links = json!({ "self": link(page), "first": link(1), "last": link(last) });
        if page < last {
            links["next"] = link(page + 1);
        }
        json!({
            "total": all.len(),
            "query": { "page": page, "resultPerPage": size },
            "_embedded": { "notices": Vec::from_iter(shown.map(|notice| self.summary(kind, notice))) },
            "_links": links,
        })
    }

    fn href(&self, kind: &str, notice: &Notice) -> String {
        let kind = if kind == "un" { "un/persons" } else { kind };
        format!("{}/notices/v1/{kind}/2020-{}", self.origin, notice.number)
    }

    fn summary(&self, kind: &str, notice: &Notice) -> Value {
        let href = self.href(kind, notice);
        let mut summary = json!({
            "entity_id": format!("2020/{}", notice.number),
            "forename": notice.forename,
            "name": notice.name,
            "nationalities": [notice.nationality],
            "_links": { "self": { "href": href }, "images": { "href": format!("{href}/images") } },
        });
        if let Some(age) = notice.age {
            summary["date_of_birth"] = json!(format!("{}/03/04", 2020 - age));
        }
        if kind == "un" {
            summary["un_reference"] = json!(format!("QDi.{}", notice.number));
        }
        summary
    }

    fn details(&self, kind: &str, notice: &Notice) -> Value {
        let mut details = self.summary(kind, notice);
        details["sex_id"] = json!("M");
        match kind {
            "red" => details["arrest_warrants"] = json!([{ "issuing_country_id": "DE", "charge": "Fraud\r\nForgery" }]),
            "yellow" => details["date_of_event"] = json!("2019/05/06"),
            _ => details["un_resolution"] = json!(1267),
        }
        details
    }

    fn images(&self, kind: &str, notice: &Notice) -> Value {
        let href = self.href(kind, notice);
        let image = |id: &u32| json!({ "picture_id": id.to_string(), "_links": { "self": { "href": format!("{href}/images/{id}") } } });
        json!({ "_embedded": { "images": Vec::from_iter(notice.pictures.iter().map(image)) } })
    }
}
