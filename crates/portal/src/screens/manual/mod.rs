//! The manual as the reference library. Pages keep their file names, so that their relative links work.

mod contents;
mod library;
mod markdown;
mod moved;
mod search;

use axum::http::header;
use axum::response::IntoResponse;
use serde_json::json;

use self::contents::CHAPTERS;
use self::library::{DOCS, PAGES};
use crate::web::{Cx, Error, Reply, Routes};

pub fn routes(routes: Routes) -> Routes {
    routes.get("/manual", &[], contents).get("/manual/{*file}", &[], page)
}

async fn contents(cx: Cx) -> Reply {
    if cx.form().get("q").is_empty() {
        return cx.page("manual/contents.html", json!({ "chapters": *CHAPTERS }));
    }
    match search::find(cx.form().get("q"), cx.form().number("from")? as usize) {
        Ok(found) => cx.page("manual/search.html", found),
        Err(error) => cx.page_with_error("manual/search.html", json!({}), error),
    }
}

async fn page(cx: Cx) -> Reply {
    let file = cx.param("file");
    if let Some(page) = PAGES.get(file) {
        return cx
            .page("manual/page.html", json!({ "title": page.title(), "html": page.html, "sections": page.sections }));
    }
    if let Some(current) = moved::current_name(file) {
        return cx.redirect(&format!("/manual/{current}"));
    }
    let media_type = library::image_type(file).ok_or_else(Error::not_found)?;
    Ok(([(header::CONTENT_TYPE, media_type)], DOCS.get_file(file).ok_or_else(Error::not_found)?.contents())
        .into_response())
}
