#include "node/bridges/shovel_run.h"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>
#include <utility>

#include "base/json_text.h"

namespace warren::server {

namespace json = boost::json;
using shovel::End;
using State = shovel::Status::State;

namespace {

constexpr Millis kAskAgain = 5'000;  // between attempts to delete a finished shovel's parameter

std::string local_time(std::int64_t seconds) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S}", fmt::localtime(static_cast<std::time_t>(seconds)));
}

const char* state_name(State state) {
  switch (state) {
    case State::starting: return "starting";
    case State::running: return "running";
    case State::terminated: break;
  }
  return "terminated";
}

json::object row_of(const metadata::ParameterDef& parameter, State state, const std::string& why) {
  return {{"name", parameter.name},
          {"vhost", parameter.vhost},
          {"type", parameter.component.empty() ? "static" : "dynamic"},
          {"state", state_name(state)},
          {"source", ""},
          {"destination", ""},
          {"termination_reason", why}};
}

/// Names the ignored parts of a definition, and the URIs whose broker is not authenticated although
/// they ask for TLS.
std::string warning_about(const shovel::Definition& definition) {
  std::string out = fmt::format("{}", fmt::join(definition.warnings, "; "));
  for (const auto* uris : {&definition.source.uris, &definition.destination.uris})
    for (const shovel::Uri& uri : *uris) {
      const bool has_tls_options =
          uri.options.contains("cacertfile") || uri.option("verify") == "verify_peer";
      if (uri.verifies_peer() || uri.is_here() || (!uri.tls && !has_tls_options)) continue;
      out += fmt::format("{}does not verify the certificate of {}{}", out.empty() ? "" : "; ",
                         uri.shown, uri.tls ? "" : ", because TLS needs amqps://");
    }
  return out;
}

std::string place(const shovel::Source& from) {
  if (from.address) return fmt::format("address '{}'", *from.address);
  if (from.queue.empty() && !from.declarations.empty()) return "the queue that it declares";
  return from.queue.empty() ? fmt::format("exchange '{}'", from.exchange)
                            : fmt::format("queue '{}'", from.queue);
}

std::string place(const shovel::Destination& to) {
  if (to.address) return fmt::format("address '{}'", *to.address);
  if (to.queue) return fmt::format("queue '{}'", *to.queue);
  return to.exchange ? fmt::format("exchange '{}'", *to.exchange) : "the exchanges of the messages";
}

}  // namespace

ShovelRun::ShovelRun(SocketShared& shared, const metadata::ParameterDef& parameter,
                     const shovel::Defaults& defaults, std::function<void()> done)
    : shared_(shared), parameter_(parameter), done_(std::move(done)), changed_s_(wall_s()) {
  const json::value value = parsed_json(parameter.value);
  auto definition = parameter.component.empty()
                        ? shovel::read_static_definition(parameter.name, value, defaults)
                        : shovel::read_definition(parameter.vhost, parameter.name, value, defaults);
  if (!definition) {
    fault_ = definition.error().text;
    tell();
    return;
  }
  shovel::ShovelHost& host = *this;
  shovel_.emplace(host, std::move(*definition), shared.broker.options().cluster_name);
  shovel_->start(shared.loop.running_ms());
}

ShovelRun::~ShovelRun() {
  if (shovel_) shovel_->stop();
}

void ShovelRun::connect(End end, const shovel::Uri& uri) {
  const std::string name =
      fmt::format("shovel '{}' in vhost '{}' ({})", parameter_.name, parameter_.vhost,
                  end == End::source ? "source" : "destination");
  tried_destination_ = own_destination();
  links_.connect(*shovel_, end, uri, name);
}

const metadata::QueueDef* ShovelRun::own_source(const std::string& queue) const {
  const shovel::Uri& from = shovel_->uri_of(End::source);
  return from.is_here() ? shared_.broker.catalogue().find_queue(from.vhost, queue) : nullptr;
}

std::optional<bool> ShovelRun::is_stream(const std::string& queue) const {
  const metadata::QueueDef* source = own_source(queue);
  return source != nullptr ? std::optional(source->type == metadata::QueueType::stream)
                           : std::nullopt;
}

/// A shovel keeps its place when its addresses, passwords or other settings change.
std::optional<shovel::StreamStart> ShovelRun::open_stream(const std::string& queue) {
  const shovel::Definition& definition = shovel_->definition();
  const shovel::DeleteAfter& after = definition.source.delete_after;
  const metadata::QueueDef* source = own_source(queue);
  const std::string job = fmt::format(
      "{} {} {} {} {} {} {}", shovel_->uri_of(End::source).vhost, queue,
      definition.source.consumer_arguments.encode(), static_cast<int>(after.kind), after.count,
      shovel_->uri_of(End::destination).vhost, place(definition.destination));
  return place_.open(job, source != nullptr ? source->uid : 0);
}

void ShovelRun::store_place(bool at_once) {
  if (const auto reached = shovel_ && !finished_ ? shovel_->stream_place() : std::nullopt)
    place_.store(reached, at_once);
}

metadata::QueueUid ShovelRun::own_destination() const {
  const shovel::Uri& to = shovel_->uri_of(End::destination);
  const auto& name = shovel_->definition().destination.queue;
  const metadata::QueueDef* queue =
      to.is_here() && name ? shared_.broker.catalogue().find_queue(to.vhost, *name) : nullptr;
  return queue != nullptr ? queue->uid : 0;
}

/// A shovel that has lost its destination does not wait for `reconnect-delay` once that is back.
void ShovelRun::resume_for_new_destination() {
  const metadata::QueueUid destination = own_destination();
  if (destination == 0 || on_drained_) return;
  const bool is_waiting =
      shovel_->status().state == State::terminated && shovel_->definition().reconnect_delay_s != 0;
  if (is_waiting && std::exchange(tried_destination_, destination) != destination) restart();
}

void ShovelRun::tick() {
  if (!shovel_) return;
  links_.tick(*shovel_);
  if (!on_drained_) store_place(false);
  resume_for_new_destination();
  if (finished_ && shared_.loop.running_ms() - finished_at_ > kAskAgain) finished();
}

void ShovelRun::drain(std::function<void()> done) {
  on_drained_ = std::move(done);
  if (!shovel_) return drained();
  shovel_->drain(shared_.loop.running_ms());
  links_.flush();
}

void ShovelRun::drained() {
  shared_.loop.post([this, alive = std::weak_ptr<char>(alive_)] {
    if (alive.expired() || !on_drained_) return;
    shared_.loop.refresh();
    std::exchange(on_drained_, nullptr)();
  });
}

void ShovelRun::restart() {
  if (!shovel_ || finished_) return;
  drain([this] {
    shovel_->start(shared_.loop.running_ms());
    links_.flush();
  });
}

void ShovelRun::finished() {
  finished_ = true;
  finished_at_ = shared_.loop.running_ms();
  shared_.loop.post([this, alive = std::weak_ptr<char>(alive_)] {
    if (!alive.expired()) done_();
  });
}

void ShovelRun::status_changed() {
  changed_s_ = wall_s();
  tell();
}

void ShovelRun::tell() const {
  const json::object shown = row();
  const std::string state(shown.at("state").get_string());
  const std::string reason(shown.at("termination_reason").get_string());
  Logger& log = shared_.broker.log();
  if (shovel_ && shovel_->status().state == State::running) {
    const auto& definition = shovel_->definition();
    log.info(LogArea::general, "shovel '{}' in vhost '{}' runs: from {} at {} to {} at {}",
             parameter_.name, parameter_.vhost, place(definition.source),
             shovel_->uri_of(End::source).shown, place(definition.destination),
             shovel_->uri_of(End::destination).shown);
    for (const std::string& warning : definition.warnings)
      log.warning(LogArea::general, "shovel '{}' in vhost '{}' {}", parameter_.name,
                  parameter_.vhost, warning);
  } else {
    const auto delay = shovel_ ? shovel_->definition().reconnect_delay_s : 0;
    log.warning(LogArea::general, "shovel '{}' in vhost '{}' does not run: {}{}", parameter_.name,
                parameter_.vhost, reason,
                delay > 0 ? fmt::format(" (it tries again every {} s)", delay) : "");
  }
  auto& events = shared_.broker.events();
  if (!events.on()) return;
  FieldTable data;
  data.set("name", FieldValue(parameter_.name));
  data.set("vhost", FieldValue(parameter_.vhost));
  data.set("status", FieldValue(state));
  if (!reason.empty()) data.set("reason", FieldValue(reason));
  events.emit("shovel.worker.status", std::move(data));
}

json::object ShovelRun::row() const {
  if (!shovel_) {
    json::object row = row_of(parameter_, State::terminated, fault_);
    row["last_changed"] = local_time(changed_s_);
    return row;
  }
  const shovel::Status status = shovel_->status();
  const auto& definition = shovel_->definition();
  json::object row = row_of(parameter_, status.state, status.reason);
  if (status.blocked) row["state"] = "blocked";
  row["last_changed"] = local_time(changed_s_);
  row["source"] = shovel_->uri_of(End::source).shown;
  row["destination"] = shovel_->uri_of(End::destination).shown;
  row["source_protocol"] = definition.source.address ? "amqp10" : "amqp091";
  row["destination_protocol"] = definition.destination.address ? "amqp10" : "amqp091";
  if (definition.source.address) {
    row["source_address"] = *definition.source.address;
  } else if (definition.source.queue.empty()) {
    row["source_exchange"] = definition.source.exchange;
    row["source_exchange_key"] = definition.source.exchange_key;
  } else {
    row["source_queue"] = definition.source.queue;
  }
  const auto& to = definition.destination;
  if (to.address) row["destination_address"] = *to.address;
  if (to.queue) row["destination_queue"] = *to.queue;
  if (to.exchange) row["destination_exchange"] = *to.exchange;
  if (to.exchange_key) row["destination_exchange_key"] = *to.exchange_key;
  if (const std::string warning = warning_about(definition); !warning.empty())
    row["warning"] = warning;
  row["forwarded"] = status.forwarded;
  row["pending"] = status.pending;
  row["refused"] = status.refused + links_.kept_refusals();
  if (status.is_atomic) row["atomic"] = true;
  if (status.remaining) row["remaining"] = *status.remaining;
  return row;
}

json::object waiting_shovel_row(const metadata::ParameterDef& parameter) {
  return row_of(parameter, State::starting, {});
}

json::object idle_shovel_row(const metadata::ParameterDef& parameter, const std::string& why) {
  return row_of(parameter, State::terminated, why);
}

}  // namespace warren::server
