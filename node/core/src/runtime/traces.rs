//! Sends the spans of sampled calls to an OpenTelemetry collector, showing the time spent in admission, authorisation,
//! groups, search and audit. No log lines are sent, so a trace holds only call and group names, request ids, error
//! codes and times.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider;
use opentelemetry_otlp::{ExporterBuildError, SpanExporter, WithExportConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::SdkTracerProvider;
use tracing::subscriber::Interest;
use tracing::{Metadata, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{DynFilterFn, LevelFilter};
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

/// The span that a trace begins with.
const CALL: &str = "call";
/// 2^64 divided by the golden ratio. Its multiples spread evenly, so alternating calls are sampled equally.
const STRIDE: u64 = 0x9e37_79b9_7f4a_7c15;
/// How long to wait for the last spans at shutdown.
const LAST_WAIT: Duration = Duration::from_secs(2);

/// The exporter. At most 2,048 spans are queued; others are dropped, so no call waits.
pub struct Traces {
    provider: SdkTracerProvider,
    share: f64,
}

impl Traces {
    /// Traces a share of a node's calls, by OTLP over gRPC. Call it within a runtime that outlives the result.
    pub fn to(collector: &str, share: f64, node: u64) -> Result<Self, ExporterBuildError> {
        let exporter = SpanExporter::builder().with_tonic().with_endpoint(collector).build()?;
        let resource = Resource::builder().with_service_name("portcullis-node").with_attributes([
            KeyValue::new("service.instance.id", node.to_string()),
            KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        ]);
        let provider =
            SdkTracerProvider::builder().with_resource(resource.build()).with_batch_exporter(exporter).build();
        Ok(Self { provider, share })
    }

    /// The tracing layer. Calls are sampled here, because OpenTelemetry's sampler runs only after a span has been
    /// built.
    pub fn listener<S: Subscriber + for<'a> LookupSpan<'a>>(traces: Option<&Self>) -> impl Layer<S> + use<S> {
        let level = if traces.is_some() { LevelFilter::DEBUG } else { LevelFilter::OFF };
        let is_ours =
            move |it: &Metadata<'_>| it.is_span() && it.target().starts_with("portcullis_") && *it.level() <= level;
        let (sequence, threshold) =
            (AtomicU64::new(0), (traces.map_or(0.0, |traces| traces.share) * u64::MAX as f64) as u64);
        let ours = DynFilterFn::new(move |it: &Metadata<'_>, context: &Context<'_, S>| match it.name() {
            _ if !is_ours(it) => false,
            CALL => sequence.fetch_add(STRIDE, Ordering::Relaxed) <= threshold,
            _ => context.lookup_current().is_some(),
        });
        let ours =
            ours.with_callsite_filter(move |it| if is_ours(it) { Interest::sometimes() } else { Interest::never() });
        let layer = traces.map(|traces| {
            let layer = tracing_opentelemetry::layer().with_tracer(traces.provider.tracer("portcullis"));
            layer.with_location(false).with_threads(false).with_target(false).with_tracked_inactivity(false)
        });
        layer.with_filter(ours.with_max_level_hint(level))
    }
}

impl Drop for Traces {
    fn drop(&mut self) {
        if let Err(error) = self.provider.shutdown_with_timeout(LAST_WAIT) {
            tracing::warn!(%error, "the last traces were not sent");
        }
    }
}
