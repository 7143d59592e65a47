#include "node/message/delivery_mark.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

#include "node/message/properties.h"

namespace warren::broker {
namespace {

// A final asterisk stands for any rest. docs/develop/exchanges.md has the same list.
// clang-format off
constexpr std::string_view kLibraryStamps[] = {
    // OpenTelemetry, OpenTracing, Zipkin, Jaeger and .NET
    "traceparent", "tracestate", "baggage", "grpc-trace-bin", "ot-tracer-*", "ot-baggage-*",
    "x-ot-span-context", "b3", "x-b3-*", "uber-trace-id", "uberctx-*", "diagnostic-id",
    "correlation-context",
    // Other tracers
    "x-amzn-trace-id", "x-cloud-trace-context", "x-datadog-*", "dd-pathway-ctx*", "sentry-trace",
    "newrelic*", "elastic-apm-traceparent", "elasticapmtraceparent", "x-dynatrace",
    "dtdtracetaginfo", "x-instana-*", "singularityheader", "sw8", "sw8-*", "pinpoint-*",
    // Client libraries and frameworks
    "x-dotnet-pub-seq-no", "spring_listener_return_correlation",
    "spring_returned_message_correlation", "spring_request_return_correlation", "publishid",
    "mt-activity-*", "nservicebus.timesent", "nservicebus.transport.rabbitmq.confirmationid",
    "rbs2-senttime", "cap-senttime", "x-shovelled-timestamp"};
// clang-format on

bool equals_in_lower_case(char given, char lower) {
  return (given >= 'A' && given <= 'Z' ? given - 'A' + 'a' : given) == lower;
}

}  // namespace

void set_delivery_mark(FieldTable& headers, std::uint64_t number) {
  headers.set(std::string(kDeliveryMarkHeader), FieldValue(fmt::format("{:016x}", number)));
}

bool has_delivery_mark(std::string_view props, const std::optional<NativeSection>& native) {
  return props.find(kDeliveryMarkHeader) != std::string_view::npos ||
         (native && native->bytes.find(kDeliveryMarkHeader) != std::string_view::npos);
}

bool may_have_message_id(std::string_view props, const std::optional<NativeSection>& native) {
  amqp::PropertiesScan scan;
  return (native && native->format == NativeFormat::amqp10) ||
         (amqp::scan_properties(props, scan) && !scan.message_id.empty());
}

bool is_library_stamp(std::string_view name) {
  return std::ranges::any_of(kLibraryStamps, [name](std::string_view stamp) {
    const bool is_prefix = stamp.ends_with('*');
    if (is_prefix) stamp.remove_suffix(1);
    return std::ranges::equal(is_prefix ? name.substr(0, stamp.size()) : name, stamp,
                              equals_in_lower_case);
  });
}

}  // namespace warren::broker
