//! Sends the spans of some calls to a collector of OpenTelemetry: where a call's time went, between admission, gate, groups, search and audit.
//! Spans alone are sent and no lines of the log, so a trace has names of calls and groups, request ids, error codes and times (T27).

use std::time::Duration;

use opentelemetry::KeyValue;
use opentelemetry::trace::TracerProvider;
use opentelemetry_otlp::{ExporterBuildError, SpanExporter, WithExportConfig};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{Sampler, SdkTracerProvider};
use tracing::Subscriber;
use tracing_subscriber::Layer;
use tracing_subscriber::filter::{LevelFilter, filter_fn};
use tracing_subscriber::registry::LookupSpan;

/// For the last spans, when the node stops.
const LAST_WAIT: Duration = Duration::from_secs(2);

/// The way to a collector. At most 2,048 spans wait for it; others are dropped, and no call waits.
pub struct Traces(SdkTracerProvider);

impl Traces {
    /// Of a share of a node's calls, by OTLP over gRPC. It must be called within a runtime, which outlives it.
    pub fn to(collector: &str, share: f64, node: u64) -> Result<Self, ExporterBuildError> {
        let exporter = SpanExporter::builder().with_tonic().with_endpoint(collector).build()?;
        let resource = Resource::builder().with_service_name("portcullis-node").with_attributes([
            KeyValue::new("service.instance.id", node.to_string()),
            KeyValue::new("service.version", env!("CARGO_PKG_VERSION")),
        ]);
        let provider = SdkTracerProvider::builder()
            .with_sampler(Sampler::ParentBased(Box::new(Sampler::TraceIdRatioBased(share))))
            .with_resource(resource.build());
        Ok(Self(provider.with_batch_exporter(exporter).build()))
    }

    /// What hears the spans; without traces nothing does, and they cost nothing.
    pub fn listener<S: Subscriber + for<'a> LookupSpan<'a>>(traces: Option<&Self>) -> impl Layer<S> + use<S> {
        let level = if traces.is_some() { LevelFilter::DEBUG } else { LevelFilter::OFF };
        let ours = filter_fn(move |it| it.is_span() && it.target().starts_with("portcullis_") && *it.level() <= level);
        let layer = traces.map(|traces| {
            let layer = tracing_opentelemetry::layer().with_tracer(traces.0.tracer("portcullis"));
            layer.with_location(false).with_threads(false).with_target(false).with_tracked_inactivity(false)
        });
        layer.with_filter(ours.with_max_level_hint(level))
    }
}

impl Drop for Traces {
    fn drop(&mut self) {
        if let Err(error) = self.0.shutdown_with_timeout(LAST_WAIT) {
            tracing::warn!(%error, "the last traces were not sent");
        }
    }
}
