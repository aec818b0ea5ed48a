//! Reports by hour and lane in a port's local time, and the cases behind reports.

use proto::v1;
use proto::v1::trends_client::TrendsClient;
use tonic::Status;

use super::bulk::{crossing, new_draft};
use super::site::{AGENT, BOSTON, CHIEF, OFFICER, Site, TRAINEE, Who, by, query, time};
use crate::cluster::{keyring, until};

impl Site {
    async fn local(&self, who: Who, words: &str) -> Result<v1::ManagementReport, Status> {
        Ok(TrendsClient::new(self.channel.clone()).count(by(who, query(words))).await?.into_inner().report.unwrap())
    }

    /// The rows that count anything, with their first two values.
    async fn busy_rows(&self, who: Who, words: &str) -> String {
        let rows = self.local(who, words).await.unwrap().rows;
        let busy = rows.iter().filter(|row| row.values[0] != "0" || row.values[1] != "0");
        Vec::from_iter(busy.map(|row| format!("{} = {} {}", row.key, row.values[0], row.values[1]))).join(" | ")
    }

    /// The IDs of the cases behind a row, read one to a page.
    pub(super) async fn behind(&self, who: Who, words: &str, row: &str) -> Vec<String> {
        let sent = query(words);
        let mut request = v1::ReportCasesRequest {
            report: sent.report,
            port: sent.port,
            first_day: sent.first_day,
            last_day: sent.last_day,
            by: sent.by,
            row: row.into(),
            page_size: 1,
            page_token: String::new(),
        };
        let (mut client, mut ids) = (TrendsClient::new(self.channel.clone()), Vec::new());
        loop {
            let page = client.list_cases(by(who, request.clone())).await.unwrap().into_inner();
            ids.extend(page.cases.into_iter().map(|case| case.id));
            if page.next_page_token.is_empty() {
                return ids;
            }
            request.page_token = page.next_page_token;
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn hours_follow_the_ports_clock_and_rows_open_their_cases() {
    let (site, ring) = (Site::new().await, keyring());
    until("the index is complete", async || site.is_tallied()).await;
    // Noon in UTC is 06:00 at port 2404, and 08:00 in Boston.
    site.dispose(OFFICER, "Ann Lee", "admitted").await;
    let early = site.dispose(OFFICER, "Bo Chen", "referred").await.unwrap();
    site.pass(70);
    let late = site.dispose(OFFICER, "Cy Diaz", "referred").await.unwrap();
    site.dispose(AGENT, "Di Egan", "admitted").await;
    site.pass(1);
    let elsewhere = site.dispose(BOSTON, "Ed Fox", "referred").await.unwrap();
    for (lane, at) in [("10", "2026-03-31T05:59:59.999Z"), ("2", "2026-03-31T06:00:00Z")] {
        let id = site.ids().next().unwrap();
        let mut loaded = crossing(id, "2404", "admitted");
        loaded.lane = lane.into();
        site.load(vec![new_draft(&ring, id, &loaded)], time(at)).await;
    }

    let today = "traffic by=hour first=2026-03-31";
    for (who, words, expected) in [
        (CHIEF, today, "2026-03-31 00:00 = 1 1 | 2026-03-31 06:00 = 2 2 | 2026-03-31 07:00 = 2 2"),
        (CHIEF, "traffic by=hour last=2026-03-30", "2026-03-30 23:00 = 1 1"),
        (CHIEF, "traffic by=hour port=0401", "2026-03-31 09:00 = 1 1"),
        (CHIEF, "traffic by=lane", "1 = 4 4 | 2 = 1 1 | 10 = 1 1"),
        (CHIEF, "waits by=hour", "2026-03-31 06:00 = 1 1 | 2026-03-31 07:00 = 1 1"),
        (CHIEF, "referrals by=lane", "1 = 2 2"),
        (AGENT, "referrals by=lane", "1 = 2 0 | not-shown = 0 2"),
        (TRAINEE, today, "2026-03-31 07:00 = 1 1"),
        (TRAINEE, "traffic by=lane", "1 = 1 1"),
    ] {
        assert_eq!(site.busy_rows(who, words).await, expected, "{who:?} {words}");
    }
    let report = site.local(CHIEF, today).await.unwrap();
    assert_eq!((report.rows.len(), report.total[0].as_str()), (8, "5"));
    let clocks_forward = site.local(CHIEF, "traffic by=hour first=2026-03-08 last=2026-03-08").await.unwrap();
    assert_eq!(clocks_forward.rows.len(), 23);
    for (words, error) in [
        ("traffic by=hour first=2026-03-24", "first_day: a report by hour or lane covers at most 7 days"),
        ("traffic by=day", "by: must be one of hour, lane"),
        ("seizures by=hour", "report: by hour or lane"),
    ] {
        let status = site.local(CHIEF, words).await.unwrap_err();
        assert!(status.message().contains(error), "{status}");
    }

    let (early, late, elsewhere) = (early.as_str(), late.as_str(), elsewhere.as_str());
    for (who, words, row, expected) in [
        (CHIEF, today, "2026-03-31 06:00", vec![early]),
        (CHIEF, today, "2026-03-31 05:00", vec![]),
        (CHIEF, "waits by=lane", "1", vec![late, early]),
        (CHIEF, "traffic by=day", "2026-03-31", vec![elsewhere, late, early]),
        (CHIEF, "traffic by=day", "2026-03-30", vec![]),
        (CHIEF, "referrals by=month port=2404", "2026-03", vec![late, early]),
        (CHIEF, "referrals by=port", "0401", vec![elsewhere]),
        (CHIEF, "traffic by=mode", "air", vec![]),
        (CHIEF, "referrals by=referral port=0401", "customs", vec![elsewhere]),
        // Another agency sees that there were inspections, but neither their lane nor their reason.
        (AGENT, "referrals by=lane", "1", vec![]),
        (AGENT, "referrals by=referral", "customs", vec![]),
        (TRAINEE, "referrals by=day", "", vec![]),
    ] {
        assert_eq!(site.behind(who, words, row).await, expected, "{who:?} {words} {row}");
    }
}
