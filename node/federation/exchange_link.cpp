#include "node/federation/exchange_link.h"

#include <fmt/format.h>

#include <utility>

namespace warren::federation {

namespace {

constexpr std::size_t kBindingsPerBatch = 64;
constexpr std::size_t kExchangeNameMax = 255;
constexpr Millis kExchangeCheckInterval = 30'000;

char other_suffix(char suffix) { return suffix == 'A' ? 'B' : 'A'; }

bool is_precondition_failed(std::uint16_t code) {
  return code == static_cast<std::uint16_t>(amqp::ReplyCode::precondition_failed);
}

template <class Method>
Method binding_method(std::string_view source, std::string_view destination, std::string_view key,
                      std::string_view arguments) {
  Method method;
  method.source = source;
  method.destination = destination;
  method.routing_key = key;
  method.arguments.pairs = arguments;
  method.no_wait = true;
  return method;
}

}  // namespace

const std::string& ExchangeLink::upstream_exchange() const {
  return upstream_.exchange ? *upstream_.exchange : downstream_.name;
}

std::string ExchangeLink::queue_name() const {
  const std::string& owner =
      downstream_.queue_owner.empty() ? downstream_.cluster : downstream_.queue_owner;
  std::string name = fmt::format("federation: {} -> {}", upstream_exchange(), owner);
  const bool other_vhost = uri().vhost != downstream_.vhost;
  if (other_vhost) name += ':' + downstream_.vhost;
  if (other_vhost || upstream_exchange() != downstream_.name) name += ':' + downstream_.name;
  return name;
}

amqp::BasicPublish ExchangeLink::destination_of(std::string_view routing_key) const {
  amqp::BasicPublish method;
  method.exchange = downstream_.name;
  method.routing_key = routing_key;
  return method;
}

// ---- the topology upstream ----------------------------------------------------------------------

void ExchangeLink::prepare() {
  tries_type_ = false;
  warning_.clear();
  if (internal_exchange('A').size() > kExchangeNameMax)
    return fail(End::upstream,
                fmt::format("the name '{}' is longer than 255 bytes", internal_exchange('A')));
  stamp_.emplace(HopStamp::ExchangeHop{uri().shown, downstream_.name,
                                       client(End::upstream).cluster_name(), uri().vhost,
                                       downstream_.cluster, downstream_.vhost, upstream_.max_hops},
                 upstream_.trust_user_id);
  declare_queue();
}

void ExchangeLink::declare_queue() {
  FieldTable arguments;
  if (upstream_.expires_ms) arguments.set("x-expires", FieldValue(*upstream_.expires_ms));
  if (upstream_.message_ttl_ms)
    arguments.set("x-message-ttl", FieldValue(*upstream_.message_ttl_ms));
  if (upstream_.ha_policy) arguments.set("x-ha-policy", FieldValue(*upstream_.ha_policy));
  arguments.set("x-internal-purpose", "federation");
  if (upstream_.queue_type) arguments.set("x-queue-type", FieldValue(*upstream_.queue_type));
  const std::string name = queue_name(), encoded = arguments.encode();
  amqp::QueueDeclare method;
  method.queue = name;
  method.durable = true;
  method.arguments.pairs = encoded;
  client(End::upstream)
      .call<amqp::QueueDeclareOk>(
          method, [this](const amqp::QueueDeclareOk&) { on_upstream_queue(); },
          [this](std::uint16_t code, const std::string& text) {
            if (is_precondition_failed(code)) return keep_queue(text);
            fail(End::upstream, text);
          });
}

/// The queue has the arguments of earlier settings. Replacing it would lose messages.
void ExchangeLink::keep_queue(const std::string& refusal) {
  const std::string name = queue_name();
  amqp::QueueDeclare look;
  look.queue = name;
  look.passive = true;
  client(End::upstream)
      .call<amqp::QueueDeclareOk>(
          look,
          [this, refusal](const amqp::QueueDeclareOk&) {
            warning_ =
                "the upstream queue keeps its former arguments until it is deleted: " + refusal;
            on_upstream_queue();
          },
          if_missing([this, refusal] { fail(End::upstream, refusal); }));
}

void ExchangeLink::on_upstream_queue() {
  prepare_downstream(queue_name(), [this] { ensure_upstream_exchange(); });
}

void ExchangeLink::ensure_upstream_exchange() {
  const Next declare = [this] {
    const std::string arguments = downstream_.arguments.encode();
    amqp::ExchangeDeclare method;
    method.exchange = upstream_exchange();
    method.type = downstream_.exchange_type;
    method.durable = downstream_.durable;
    method.auto_delete = downstream_.auto_delete;
    method.arguments.pairs = arguments;
    client(End::upstream)
        .call<amqp::ExchangeDeclareOk>(method,
                                       [this](const amqp::ExchangeDeclareOk&) { choose_suffix(); });
  };
  look_for(
      upstream_exchange(), [this] { choose_suffix(); }, declare);
}

/// The link builds the internal exchange that does not exist. If both exist, a switch was
/// interrupted, and either may lack bindings. The link then completes B before it builds A again.
void ExchangeLink::choose_suffix() {
  const Next build_b = [this] {
    suffix_ = 'B';
    declare_internal_exchange();
  };
  const Next build_a = [this] {
    suffix_ = 'A';
    declare_internal_exchange();
  };
  const Next complete_b = [this] {
    suffix_ = 'B';
    fill_internal_exchange(false);
  };
  look_for(
      internal_exchange('B'),
      [this, complete_b, build_a] { look_for(internal_exchange('A'), complete_b, build_a); },
      build_b);
}

void ExchangeLink::declare_internal_exchange() {
  FieldTable arguments;
  tries_type_ = !std::exchange(uses_fanout_, false);
  if (tries_type_) {
    arguments.set("x-max-hops", FieldValue(upstream_.max_hops));
    arguments.set("x-downstream-name", FieldValue(downstream_.cluster));
    arguments.set("x-downstream-vhost", FieldValue(downstream_.vhost));
  }
  arguments.set("x-internal-purpose", "federation");
  const std::string name = internal_exchange(suffix_), encoded = arguments.encode();
  amqp::ExchangeDeclare method;
  method.exchange = name;
  method.type = tries_type_ ? "x-federation-upstream" : "fanout";
  method.durable = method.internal = method.auto_delete = true;
  method.arguments.pairs = encoded;
  client(End::upstream)
      .call<amqp::ExchangeDeclareOk>(
          method,
          [this](const amqp::ExchangeDeclareOk&) {
            tries_type_ = false;
            fill_internal_exchange(true);
          },
          [this](std::uint16_t code, const std::string& text) {
            uses_fanout_ = std::exchange(tries_type_, false) && is_precondition_failed(code);
            if (uses_fanout_) return declare_internal_exchange();
            fail(End::upstream, text);
          });
}

/// RabbitMQ 3 closes the whole connection if it does not know an exchange type.
bool ExchangeLink::has_fallback(const std::string& why) {
  uses_fanout_ = std::exchange(tries_type_, false) && why.starts_with("COMMAND_INVALID");
  return uses_fanout_;
}

void ExchangeLink::fill_internal_exchange(bool is_final) {
  const Next switched = [this, is_final] {
    if (!is_final) {
      suffix_ = other_suffix(suffix_);
      return declare_internal_exchange();
    }
    checked_at_ = now();
    run(warning_);
  };
  const Next fill = [this, switched] {
    bindings_.restart();
    send_all_bindings(
        [this, switched] { delete_exchange(internal_exchange(other_suffix(suffix_)), switched); });
  };
  const std::string queue = queue_name(), exchange = internal_exchange(suffix_);
  amqp::QueueBind bind;
  bind.queue = queue;
  bind.exchange = exchange;
  // The consumer starts only after the last method whose refusal would close its channel.
  client(End::upstream)
      .call<amqp::QueueBindOk>(bind, [this, is_final, fill](const amqp::QueueBindOk&) {
        if (is_final) return consume(queue_name(), {}, fill);
        fill();
      });
}

void ExchangeLink::look_for(const std::string& exchange, const Next& found, const Next& missing) {
  amqp::ExchangeDeclare look;
  look.exchange = exchange;
  look.type = "fanout";
  look.passive = true;
  client(End::upstream)
      .call<amqp::ExchangeDeclareOk>(
          look,
          [found](const amqp::ExchangeDeclareOk&) {
            if (found) found();
          },
          missing ? if_missing(missing) : nullptr);
}

void ExchangeLink::delete_exchange(const std::string& exchange, const Next& done) {
  amqp::ExchangeDelete method;
  method.exchange = exchange;
  client(End::upstream).call<amqp::ExchangeDeleteOk>(method, [done](const amqp::ExchangeDeleteOk&) {
    done();
  });
}

void ExchangeLink::delete_queue(const Next& done) {
  const std::string name = queue_name();
  amqp::QueueDelete method;
  method.queue = name;
  client(End::upstream).call<amqp::QueueDeleteOk>(method, [done](const amqp::QueueDeleteOk&) {
    done();
  });
}

void ExchangeLink::clean_up(const Next& done) {
  if (internal_exchange('A').size() > kExchangeNameMax) return done();
  delete_queue([this, done] {
    delete_exchange(internal_exchange('A'),
                    [this, done] { delete_exchange(internal_exchange('B'), done); });
  });
}

// ---- bindings -----------------------------------------------------------------------------------

void ExchangeLink::add_binding(const Binding& binding) {
  bindings_.add(binding);
  go_on();
}

void ExchangeLink::remove_binding(const Binding& binding) {
  bindings_.remove(binding);
  go_on();
}

void ExchangeLink::send_all_bindings(const Next& done) {
  if (bindings_.done()) return done();
  send_bindings([this, done] { send_all_bindings(done); });
}

void ExchangeLink::send_bindings(const Next& done) {
  shovel::Client& to = client(End::upstream);
  const std::string internal = internal_exchange(suffix_);
  const std::string origin = fmt::format("{}:{} {}", downstream_.vhost, downstream_.name, suffix_);
  const BindingHop hop{to.cluster_name(), uri().vhost, downstream_.cluster,
                       downstream_.vhost, origin,      upstream_.max_hops};
  for (auto& [adds, binding] : bindings_.take(kBindingsPerBatch)) {
    const auto arguments = upstream_arguments(std::move(binding.arguments), hop);
    if (!arguments) continue;
    const std::string encoded = arguments->encode();
    const std::string& source = upstream_exchange();
    if (adds)
      to.send(binding_method<amqp::ExchangeBind>(source, internal, binding.key, encoded));
    else
      to.send(binding_method<amqp::ExchangeUnbind>(source, internal, binding.key, encoded));
  }
  // The broker handles the methods of a channel in order, so this answer covers the whole batch.
  look_for(internal, done);
}

void ExchangeLink::advance() {
  if (!is_free(End::upstream)) return;
  if (!bindings_.done()) return send_bindings({});
  if (now() - checked_at_ < kExchangeCheckInterval) return;
  // An upstream does not tell its consumers that an exchange was deleted.
  checked_at_ = now();
  look_for(internal_exchange(suffix_), [this] { look_for(upstream_exchange(), {}); });
}

}  // namespace warren::federation
