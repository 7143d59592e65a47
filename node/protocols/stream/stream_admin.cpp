#include "node/protocols/stream/stream_admin.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <map>
#include <set>
#include <utility>

#include "node/broker/definitions/admission.h"
#include "node/broker/super_stream.h"

namespace warren::stream_protocol {
namespace {

using access::Permission;
using access::ResourceKind;

constexpr std::size_t kPartitionsMax = broker::kSuperStreamPartitionsMax;
constexpr std::uint16_t kNoBroker = 0xFFFF;
constexpr std::string_view kPartitionOrder = "x-stream-partition-order";

Error cluster_out_of_reach() {
  return make_error(Errc::unavailable, "no_majority: this node cannot ask the cluster");
}

Result<void> check_stream_name(std::string_view name) {
  if (name.empty() || name.size() > broker::kMaxNameBytes || name.starts_with("amq.") ||
      name.find_first_of("\r\n") != std::string_view::npos)
    return make_error(Errc::invalid_argument,
                      fmt::format("'{}' is not a valid name for a stream", name.substr(0, 300)));
  return {};
}

/// As in RabbitMQ, arguments with other names are dropped.
Result<FieldTable> stream_arguments_of(const stream_wire::Properties& given) {
  constexpr std::array<std::string_view, 2> kTexts{"max-age", "queue-leader-locator"};
  constexpr std::array<std::string_view, 4> kNumbers{
      "max-length-bytes", "stream-max-segment-size-bytes", "initial-cluster-size",
      "stream-filter-size-bytes"};
  FieldTable arguments;
  arguments.set("x-queue-type", FieldValue("stream"));
  for (const std::string_view name : kTexts)
    if (const auto* value = stream_wire::find_property(given, name))
      arguments.set(fmt::format("x-{}", name), FieldValue(std::string(*value)));
  for (const std::string_view name : kNumbers) {
    const auto* value = stream_wire::find_property(given, name);
    if (value == nullptr) continue;
    std::int64_t number = 0;
    const char* end = value->data() + value->size();
    if (const auto read = std::from_chars(value->data(), end, number);
        read.ec != std::errc() || read.ptr != end)
      return make_error(Errc::invalid_argument, fmt::format("{} is not a number", name));
    if (name == "stream-filter-size-bytes" && (number < 16 || number > 255))
      return make_error(Errc::invalid_argument, "stream-filter-size-bytes must be 16 to 255");
    arguments.set(fmt::format("x-{}", name), FieldValue(number));
  }
  return arguments;
}

/// Gives each node of a Metadata response its reference. Nodes with one address share it.
class BrokerList {
 public:
  explicit BrokerList(const Context& context) : context_(context) {}

  /// Returns kNoBroker if the member is down or does not serve this protocol.
  std::uint16_t reference_of(std::uint64_t member) {
    const auto [known, is_new] = by_member_.emplace(member, kNoBroker);
    const auto address = is_new ? address_of(member) : std::nullopt;
    if (!address) return known->second;
    known->second =
        static_cast<std::uint16_t>(std::ranges::find(addresses_, *address) - addresses_.begin());
    if (known->second == addresses_.size()) addresses_.push_back(*address);
    return known->second;
  }

  void write(FrameWriter& frame) const {
    frame.u32(addresses_.size());
    std::uint16_t reference = 0;
    for (const auto& address : addresses_)
      frame.u16(reference++).text(address.host).u32(address.port);
  }

 private:
  std::optional<broker::StreamAddress> address_of(std::uint64_t member) const {
    const broker::PeerInfo& peer = context_.session.peer();
    if (member == context_.broker().options().self)
      return own_address(context_.options, context_.session);
    if (member == 0 || context_.broker().env().suspects(member) || !context_.options.address_of)
      return std::nullopt;
    return context_.options.address_of(member, peer.tls);
  }

  const Context& context_;
  std::map<std::uint64_t, std::uint16_t> by_member_;
  std::vector<broker::StreamAddress> addresses_;
};

}  // namespace

std::vector<metadata::BindingDef> partitions_of(const Context& context, std::string_view name) {
  const auto order = [](const metadata::BindingDef& binding) {
    const FieldValue* value = binding.arguments.find(kPartitionOrder);
    return value == nullptr ? INT64_MAX : value->as_int().value_or(INT64_MAX);
  };
  auto bindings = context.broker().catalogue().bindings_from(context.caller.vhost_name(), name);
  constexpr std::size_t kBindingCostBytes = 1024;  // in the budget of a turn
  context.broker().flow().count_bytes(bindings.size() * kBindingCostBytes);
  std::erase_if(bindings, [](const auto& binding) { return !binding.to_queue; });
  std::ranges::stable_sort(bindings, {}, order);
  return bindings;
}

Result<metadata::QueueDef> StreamAdmin::definition(std::string_view name) const {
  if (auto valid = check_stream_name(name); !valid) return valid.error();
  auto arguments = stream_arguments_of(context_.command().properties);
  if (!arguments) return arguments.error();
  metadata::QueueDef def;
  def.vhost = context_.caller.vhost_name();
  def.name = name;
  def.user = context_.caller.who().name;
  def.home = context_.broker().options().self;
  def.arguments = std::move(*arguments);
  return def;
}

Result<void> StreamAdmin::require(Permission permission, ResourceKind kind,
                                  std::string_view name) const {
  return context_.broker().access().require(context_.caller.who(), context_.caller.vhost_name(),
                                            permission, kind, name);
}

void StreamAdmin::create() {
  auto def = definition(context_.command().name);
  if (!def) return context_.refuse(def.error());
  const auto answer = [this](const Result<bool>& made) {
    if (!made) return context_.refuse(made.error());
    context_.respond(*made ? Code::ok : Code::stream_already_exists);
  };
  topology_.declare_queue({std::move(*def)}, context_.commands.resuming(answer));
}

void StreamAdmin::remove() {
  broker::Operation deletion;  // The stream is chosen now, because the search may wait.
  deletion.target.check(context_.broker().catalogue().find_queue(context_.caller.vhost_name(),
                                                                 context_.command().name),
                        false);
  context_.find_stream(Permission::configure, [this, deletion](
                                                  Code code, const Stream& stream,
                                                  const broker::Attempt& attempt) mutable {
    if (!stream) return context_.respond(code);
    deletion.attempt = attempt;
    const auto answer = [this](const Result<broker::Figure>& removed) {
      removed ? context_.respond(Code::ok) : context_.refuse(removed.error());
    };
    topology_.delete_queue(stream->def().name, {}, context_.commands.resuming(answer), deletion);
  });
}

// ---- super streams ------------------------------------------------------------------------------

/// Errors: already_exists, if the exchange or one of the streams does.
Result<StreamAdmin::Commands> StreamAdmin::super_stream_creation(bool has_begun) const {
  const Command& command = context_.command();
  broker::Broker& broker = context_.broker();
  if (auto valid = check_stream_name(command.name); !valid) return valid.error();
  const std::set<std::string_view> distinct(command.streams.begin(), command.streams.end());
  if (command.streams.size() != command.binding_keys.size() || distinct.empty() ||
      distinct.size() != command.streams.size() || distinct.size() > kPartitionsMax)
    return make_error(Errc::invalid_argument,
                      fmt::format("a super stream needs 1 to {} different partitions, and a "
                                  "binding key for each",
                                  kPartitionsMax));
  for (const Permission permission : {Permission::configure, Permission::read})
    if (auto allowed = require(permission, ResourceKind::exchange, command.name); !allowed)
      return allowed.error();
  metadata::ExchangeDef exchange;
  exchange.vhost = context_.caller.vhost_name();
  exchange.name = command.name;
  exchange.type = "direct";
  exchange.user = context_.caller.who().name;
  exchange.arguments.set("x-super-stream", FieldValue(true));
  if (!has_begun && broker.catalogue().find_exchange(exchange.vhost, exchange.name) != nullptr)
    return make_error(Errc::already_exists, "the exchange exists");
  Commands commands{metadata::DeclareExchange{exchange}};
  for (std::size_t at = 0; at < command.streams.size(); ++at) {
    auto def = definition(command.streams[at]);
    if (!def) return def.error();
    if (command.binding_keys[at].size() > broker::kMaxNameBytes)
      return make_error(Errc::invalid_argument, "a binding key is longer than 255 bytes");
    if (auto allowed = require(Permission::write, ResourceKind::queue, def->name); !allowed)
      return allowed.error();
    const auto existing = broker::may_declare_queue(broker, context_.caller.asker(), *def);
    if (!existing) return existing.error();
    if (*existing && !has_begun) return make_error(Errc::already_exists, "a partition exists");
    def->level = broker.catalogue().cluster().level;
    metadata::BindingDef binding;
    binding.vhost = exchange.vhost;
    binding.source = exchange.name;
    binding.destination = def->name;
    binding.routing_key = command.binding_keys[at];
    binding.arguments.set(std::string(kPartitionOrder), FieldValue(static_cast<std::int64_t>(at)));
    if (!*existing) commands.emplace_back(metadata::DeclareQueue{std::move(*def)});
    commands.emplace_back(metadata::Bind{std::move(binding)});
  }
  return commands;
}

Result<StreamAdmin::Commands> StreamAdmin::super_stream_deletion() const {
  const std::string& vhost = context_.caller.vhost_name();
  const std::string name(context_.command().name);
  const metadata::Catalogue& catalogue = context_.broker().catalogue();
  if (auto serves = broker::check_primary(catalogue); !serves) return serves.error();
  for (const Permission permission : {Permission::configure, Permission::read})
    if (auto allowed = require(permission, ResourceKind::exchange, name); !allowed)
      return allowed.error();
  const auto* exchange = catalogue.find_exchange(vhost, name);
  if (exchange == nullptr || exchange->arguments.find("x-super-stream") == nullptr)
    return make_error(Errc::not_found, "no " + context_.caller.where("super stream", name));
  Commands commands;
  std::set<metadata::QueueUid> taken;
  for (const auto& binding : partitions_of(context_, name)) {
    const auto* queue = catalogue.find_queue(vhost, binding.destination);
    if (queue == nullptr || queue->type != metadata::QueueType::stream) continue;
    for (const Permission permission : {Permission::configure, Permission::write})
      if (auto allowed = require(permission, ResourceKind::queue, queue->name); !allowed)
        return allowed.error();
    if (taken.insert(queue->uid).second)
      commands.emplace_back(metadata::DeleteQueue{vhost, queue->name, queue->uid});
  }
  commands.emplace_back(metadata::DeleteExchange{vhost, name, false});
  return commands;
}

bool StreamAdmin::retries(const Error& error, broker::Attempt attempt,
                          const broker::Caller::Retry& again) {
  attempt.kept_bytes = context_.commands.current().frame.size();
  if (!context_.caller.may_retry(error, attempt)) return false;
  context_.caller.retry(error, attempt, context_.commands.resuming(again));
  return true;
}

std::function<void(Result<void>)> StreamAdmin::respond_when_applied(
    broker::Attempt attempt, const broker::Caller::Retry& again) {
  auto respond = context_.commands.resuming([this, attempt, again](const Result<void>& applied) {
    if (applied) return context_.respond(Code::ok);
    if (!broker::is_outage(applied.error()) || !retries(applied.error(), attempt, again))
      context_.refuse(applied.error());
  });
  return
      [alive = context_.caller.alive(), respond = std::move(respond)](const Result<void>& applied) {
        if (!alive.expired()) respond(applied);
      };
}

void StreamAdmin::create_super_stream(broker::Attempt attempt, bool has_begun) {
  const auto again = [this, has_begun](broker::Attempt next) {
    create_super_stream(next, has_begun);
  };
  if (context_.caller.may_catch_up(attempt))
    return context_.caller.catch_up(attempt, context_.commands.resuming(again));
  auto commands = super_stream_creation(has_begun);
  if (!commands) {
    const Error& error = commands.error();
    if (retries(error, attempt, again)) return;
    if (error.code == Errc::already_exists) return context_.respond(Code::stream_already_exists);
    return context_.refuse(error);
  }
  // The names may be taken without this node's knowledge.
  if (attempt.in_vain && retries(cluster_out_of_reach(), attempt, again)) return;
  const auto complete = [this](broker::Attempt next) { create_super_stream(next, true); };
  broker::create_super_stream(context_.broker(), std::move(*commands), context_.caller.actor(),
                              respond_when_applied(attempt, complete));
}

void StreamAdmin::delete_super_stream(broker::Attempt attempt,
                                      const std::optional<std::set<metadata::QueueUid>>& begun) {
  const auto again = [this, begun](broker::Attempt next) { delete_super_stream(next, begun); };
  if (begun && context_.caller.may_catch_up(attempt))
    return context_.caller.catch_up(attempt, context_.commands.resuming(again));
  auto commands = super_stream_deletion();
  if (!commands) {
    const Error& error = commands.error();
    if (begun && error.code == Errc::not_found) return context_.respond(Code::ok);
    if (!retries(error, attempt, again))
      context_.refuse(final_error(context_.caller, error, attempt));
    return;
  }
  // A super stream that has appeared during an outage may be younger than the request.
  if (!begun && attempt.outage_since) return context_.refuse(cluster_out_of_reach());
  std::set<metadata::QueueUid> partitions;
  for (const metadata::Command& command : *commands)
    if (const auto* deletion = std::get_if<metadata::DeleteQueue>(&command))
      partitions.insert(deletion->uid);
  // A super stream that has been created under the same name since the first attempt stays.
  if (begun && !partitions.empty() &&
      std::ranges::find_first_of(partitions, *begun) == partitions.end())
    return context_.respond(Code::ok);
  const auto complete = [this, partitions](broker::Attempt next) {
    delete_super_stream(next, partitions);
  };
  context_.broker().apply_all(
      std::move(*commands), respond_when_applied(attempt, complete),
      context_.caller.actor([this] { return context_.caller.connection()->has_hung_up(); }));
}

// ---- locating streams ---------------------------------------------------------------------------

void StreamAdmin::list_partitions(broker::Attempt attempt) {
  const auto again = [this](broker::Attempt next) { list_partitions(next); };
  // The node may know the exchange and only some of its bindings.
  if (context_.caller.may_catch_up(attempt))
    return context_.caller.catch_up(attempt, context_.commands.resuming(again));
  const Command& command = context_.command();
  const bool known = context_.broker().catalogue().find_exchange(context_.caller.vhost_name(),
                                                                 command.name) != nullptr;
  auto bindings = partitions_of(context_, command.name);
  if (command.key == Key::route)
    std::erase_if(bindings, [&](const auto& each) { return each.routing_key != command.text; });
  const bool is_outdated = attempt.in_vain && (!known || context_.doubts_streams());
  if (is_outdated && retries(cluster_out_of_reach(), attempt, again)) return;
  if (is_outdated) bindings.clear();
  FrameWriter frame = context_.response(is_outdated ? Code::stream_not_available
                                        : known     ? Code::ok
                                                    : Code::stream_does_not_exist);
  frame.u32(bindings.size());
  for (const auto& binding : bindings) frame.text(binding.destination);
  context_.respond(frame);
}

void StreamAdmin::locate(broker::Attempt attempt) {
  const Command& command = context_.command();
  broker::Broker& broker = context_.broker();
  struct Place {
    std::uint16_t leader{kNoBroker};
    std::vector<std::uint16_t> replicas;
  };
  const auto again = [this](broker::Attempt next) { locate(next); };
  BrokerList brokers(context_);
  std::vector<Place> places;
  for (const std::string_view name : command.streams) {
    const auto* def = broker.catalogue().find_queue(context_.caller.vhost_name(), name);
    if (def == nullptr && context_.caller.may_catch_up(attempt))
      return context_.caller.catch_up(attempt, context_.commands.resuming(again));
    Place& place = places.emplace_back();
    if (def == nullptr || !is_readable_stream(*def)) continue;
    // Every node serves every stream, so this node stands in for a leader that cannot be named.
    place.leader = brokers.reference_of(broker.queues().leader_of(def->uid));
    if (place.leader == kNoBroker) place.leader = brokers.reference_of(broker.options().self);
    for (const std::uint64_t member : def->replicas)
      if (const std::uint16_t reference = brokers.reference_of(member);
          reference != kNoBroker && reference != place.leader &&
          std::ranges::count(place.replicas, reference) == 0)
        place.replicas.push_back(reference);
  }
  // An unknown stream must not hold up the answer about known ones.
  const auto is_unknown = [](const Place& place) { return place.leader == kNoBroker; };
  if (attempt.in_vain && std::ranges::all_of(places, is_unknown) &&
      retries(cluster_out_of_reach(), attempt, again))
    return;
  FrameWriter frame = FrameWriter::bare_response(Key::metadata);
  brokers.write(frame.u32(command.correlation));
  frame.u32(places.size());
  const Code unknown = attempt.in_vain ? Code::stream_not_available : Code::stream_does_not_exist;
  for (std::size_t at = 0; at < places.size(); ++at) {
    const Place& place = places[at];
    frame.text(command.streams[at]).code(place.leader == kNoBroker ? unknown : Code::ok);
    frame.u16(place.leader).u32(place.replicas.size());
    for (const std::uint16_t replica : place.replicas) frame.u16(replica);
  }
  context_.respond(frame);
}

}  // namespace warren::stream_protocol
