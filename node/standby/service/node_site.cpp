#include "node/standby/service/node_site.h"

#include <algorithm>

#include "base/error_cause.h"
#include "base/plumbing/json_reader.h"
#include "node/bridges/bridges.h"
#include "node/message/transfer_ways.h"
#include "node/net/client_ports.h"
#include "node/queues/logs/queue_groups.h"
#include "node/runtime/node.h"
#include "node/runtime/own_call.h"
#include "node/standby/link/fitness.h"
#include "node/standby/service/link_socket.h"

namespace warren::server {
namespace {

namespace json = boost::json;

constexpr Millis kContentsCallMs = 15'000, kContentsListMs = 3000;
constexpr Millis kQuietWithinMs = 10'000;

class DialledChannel final : public standby::Channel {
 public:
  explicit DialledChannel(std::shared_ptr<LinkSocket> socket) : socket_(std::move(socket)) {}
  ~DialledChannel() override { socket_->close(); }
  void send(std::string head, std::string bytes) override {
    socket_->send(std::move(head), std::move(bytes));
  }

 private:
  const std::shared_ptr<LinkSocket> socket_;
};

/// The settings of a virtual host's queues change in slices.
bool all_queues_passive(broker::Broker& broker) {
  return std::ranges::all_of(broker.catalogue().vhosts(), [&broker](const auto& entry) {
    const broker::VhostRuntime* vhost = broker.vhost(entry.first);
    return vhost == nullptr || vhost->policy_pass.expired();
  });
}

/// Whether a queue keeps a message for another one in a form that the standby does not copy.
bool has_uncopied_transfers(const broker::Broker& broker) {
  return std::ranges::any_of(broker.queues().served(), [](const auto& entry) {
    const broker::QueueStats stats = entry.second->stats();
    return std::ranges::any_of(broker::kTransferWays, [&stats](const broker::WayRow& way) {
      if (broker::is_copied_in_transit(way.kind)) return false;
      return (way.kind == broker::TransferKind::parcel ? stats.parcel_bytes : stats.unacked) != 0;
    });
  });
}

/// Queues that end with their consumers or their connection do not count.
std::uint64_t transient_messages(const broker::Broker& broker) {
  std::uint64_t sum = 0;
  for (const auto& [uid, queue] : broker.queues().served()) {
    const metadata::QueueDef& def = queue->def();
    if (def.type != metadata::QueueType::classic || def.exclusive ||
        (def.auto_delete && !def.durable))
      continue;
    const broker::QueueStats stats = queue->stats();
    const std::uint64_t all = stats.ready + stats.unacked;
    sum += all - (def.durable ? std::min(all, stats.persistent) : 0);
  }
  return sum;
}

/// Names what a switchover still waits for. A member that none of the others hears cannot confirm
/// anything in the queues that those lead, so it is not waited for.
std::string not_quiet(const std::vector<transport::NodeAnswer>& answers, std::uint64_t revision) {
  for (const auto& one : answers) {
    const json::object* state = one.answer ? one.answer->result.if_object() : nullptr;
    if (state != nullptr) {
      if (number_in(*state, "revision") < revision || !flag_in(*state, "quiet"))
        return "node " + one.node_name + " of the primary still has clients or messages under way";
      continue;
    }
    if (!one.answer && one.answer.error().cause == Cause::app_not_running) continue;
    for (const auto& other : answers)
      if (other.answer && other.answer->result.is_object() &&
          std::ranges::count(texts_in(other.answer->result.get_object(), "suspects"),
                             one.node_name) == 0)
        return "node " + one.node_name + " of the primary does not answer";
  }
  return {};
}

}  // namespace

NodeSite::NodeSite(Node& node)
    : node_(node), app_(*node.member_app()), life_(app_.life()), starts_(node.app() == nullptr) {}

bool NodeSite::app_runs() const {
  return !life_.expired() && (starts_ ? node_.member_app() : node_.app()) != nullptr;
}

std::uint16_t NodeSite::port() const {
  const auto configured = node_.config().get_int("warren.standby.port");
  if (configured != 0) return static_cast<std::uint16_t>(configured);
  const int above = node_.control_port() + standby::kPortOffset;
  return static_cast<std::uint16_t>(above <= UINT16_MAX ? above : above - 2 * standby::kPortOffset);
}

Millis NodeSite::steady_ms() const { return node_.loop().steady_ms(); }
Millis NodeSite::wall_ms() const { return node_.loop().wall_ms(); }
Logger& NodeSite::log() { return node_.log(); }
const metadata::Catalogue& NodeSite::catalogue() const { return app_.broker().catalogue(); }
bool NodeSite::in_majority() const { return !app_.group()->outvoted(); }

std::uint64_t NodeSite::catalogue_version() const {
  return app_.group()->replica().core(kMetadataGroup)->applied_index();
}

void NodeSite::in_slices(std::function<bool()> step) {
  app_.broker().env().in_slices("standby",
                                [this, alive = std::weak_ptr(alive_), step = std::move(step)] {
                                  return !alive.expired() && app_runs() && step();
                                });
}

void NodeSite::propose(std::vector<metadata::Command> commands,
                       std::function<void(std::vector<Result<void>>)> done) {
  app_.broker().env().propose(
      std::move(commands),
      [&loop = node_.loop(), done = guarded(std::move(done))](std::vector<Result<void>> results) {
        loop.post([done, results = std::move(results)]() mutable { done(std::move(results)); });
      },
      {});
  node_.loop().want_turn();
}

void NodeSite::call(const std::string& method, standby::Body request, standby::Reply reply) {
  const Millis limit = method == "list_contents" ? kContentsListMs : kContentsCallMs;
  call_own_node(node_, method, std::move(request), limit, guarded(std::move(reply)));
}

std::unique_ptr<standby::Channel> NodeSite::dial(const standby::Address& address,
                                                 const std::string& key,
                                                 standby::Channel::Events events) {
  const auto socket =
      std::make_shared<LinkSocket>(node_.loop(), key,
                                   standby::Channel::Events{guarded(std::move(events.frame)),
                                                            guarded(std::move(events.closed))});
  socket->dial(address);
  return std::make_unique<DialledChannel>(socket);
}

// ---- the other members --------------------------------------------------------------------------

std::vector<std::string> NodeSite::own_addresses() const {
  std::vector<std::string> addresses;
  for (const auto& [id, member] : catalogue().members()) {
    if (member.witness || addresses.size() == standby::kAddressesMax) continue;
    const auto told = ports_.find(member.name);
    const std::string host = member.name.substr(member.name.find('@') + 1);
    addresses.push_back(
        standby::Address{host, told == ports_.end() ? port() : told->second}.text());
  }
  return addresses;
}

json::object NodeSite::describe(bool count) {
  broker::Broker& broker = app_.broker();
  const auto has_clients = [&broker] {
    return std::ranges::any_of(broker.sessions(), [](const auto& entry) {
      return !entry.second->over() && !entry.second->vhost_name().empty();
    });
  };
  if (site().passive() && has_clients()) {
    app_.bridges().tick();
    app_.ports().send_away(metadata::site_refusal(site()));
  }
  json::array suspects;
  for (const auto& [id, member] : catalogue().members())
    if (id != app_.group()->self().value && app_.broker().env().suspects(id))
      suspects.emplace_back(member.name);
  const bool quiet = count && site().passive() && !has_clients() && all_queues_passive(broker) &&
                     app_.queue_groups().bytes_in_flight() == 0 &&
                     broker.queues().sender().under_way() == 0 && !has_uncopied_transfers(broker);
  return {{"port", port()},
          {"revision", site().revision},
          {"quiet", quiet},
          {"transient", quiet || (count && !site().passive()) ? transient_messages(broker) : 0},
          {"suspects", std::move(suspects)}};
}

bool NodeSite::lacks_ports() const {
  return std::ranges::any_of(catalogue().members(), [this](const auto& entry) {
    return !entry.second.witness && entry.first != app_.group()->self().value &&
           !ports_.contains(entry.second.name);
  });
}

void NodeSite::take_ports(const json::object& news) {
  const json::object& ports = object_in(news, "ports");
  for (const auto& [id, member] : catalogue().members())
    if (const auto told = number_in(ports, member.name);
        told != 0 && id != app_.group()->self().value)
      ports_[member.name] = static_cast<std::uint16_t>(told);
}

void NodeSite::tell_members(json::object news, transport::PeerCaller::AllDone done) {
  std::vector<std::string> names;
  for (const auto& [id, member] : catalogue().members())
    if (!member.witness && id != app_.group()->self().value) names.push_back(member.name);
  if (names.empty()) return node_.loop().post(guarded([done = std::move(done)] { done({}); }));
  json::object& ports = news["ports"].emplace_object();
  for (const auto& [name, told] : ports_) ports[name] = told;
  ports[node_.settings().node_name] = port();
  node_.cluster().ask_members(
      names, "standby_member", news, node_.settings().cluster.status_timeout_ms,
      guarded([this, done = std::move(done)](std::vector<transport::NodeAnswer> answers) {
        std::erase_if(ports_, [this](const auto& known) {
          return catalogue().find_member(known.first) == nullptr;
        });
        for (const auto& one : answers)
          if (one.answer && one.answer->result.is_object())
            ports_[one.node_name] =
                static_cast<std::uint16_t>(number_in(one.answer->result.get_object(), "port"));
        done(std::move(answers));
      }));
}

void NodeSite::profile(standby::Reply reply) {
  if (starts_)
    return node_.loop().post(guarded([reply = std::move(reply)] {
      reply(make_error(Errc::unavailable, "that node is starting"));
    }));
  const auto sum_up = [this,
                       reply = std::move(reply)](const std::vector<transport::NodeAnswer>& all) {
    json::array rows;
    rows.emplace_back(profile_.row());
    for (const auto& one : all) {
      const json::object* state = one.answer ? one.answer->result.if_object() : nullptr;
      const json::value* row = state != nullptr ? state->if_contains("profile") : nullptr;
      rows.emplace_back(row != nullptr && row->is_object() ? row->get_object()
                                                           : json::object{{"name", one.node_name}});
    }
    reply(standby::Body{standby::cluster_profile(rows)});
  };
  tell_members({{"profile", true}}, sum_up);
}

void NodeSite::fence_this_node(const metadata::SiteDef& fenced) {
  if (starts_) return;  // Its ports are not open yet, and it asks the successor itself.
  if (!std::exchange(fence_, fenced))
    log().warning(LogArea::cluster, "standby: this node closes its client ports: {}",
                  metadata::site_refusal(fenced));
  app_.ports().close();
  app_.ports().send_away(metadata::site_refusal(fenced));
}

void NodeSite::complete_fence() {
  if (!fence_) return;
  if (site().revision == fence_->revision) {
    if (in_majority() && !std::exchange(commits_fence_, true))
      standby::change_site(*this, *fence_, [this](const Result<void>&) { commits_fence_ = false; });
    return;
  }
  fence_.reset();
  if (app_.maintenance().draining()) return;
  if (const auto opened = app_.ports().open(); !opened)
    log().error(LogArea::cluster, "standby: {}", opened.error().text);
}

void NodeSite::await_quiet(std::uint64_t revision, standby::Reply reply) {
  poll_quiet(revision, steady_ms() + kQuietWithinMs, std::move(reply));
}

void NodeSite::poll_quiet(std::uint64_t revision, Millis until, standby::Reply reply) {
  const auto judge = [=, this,
                      reply = std::move(reply)](std::vector<transport::NodeAnswer> answers) {
    answers.push_back({node_.settings().node_name, transport::CallAnswer{{}, describe(true)}});
    const std::string waits_for = not_quiet(answers, revision);
    std::uint64_t transient = 0;
    for (const auto& one : answers)
      if (one.answer && one.answer->result.is_object())
        transient += number_in(one.answer->result.get_object(), "transient");
    if (waits_for.empty()) return reply(standby::Body{{{"transient", transient}}});
    if (steady_ms() >= until || site().revision != revision)
      return reply(make_error(Errc::unavailable, waits_for));
    constexpr Millis kAgainMs = 20;
    node_.cluster().after(kAgainMs, guarded([=, this] { poll_quiet(revision, until, reply); }));
  };
  tell_members({{"count", true}}, judge);
}

}  // namespace warren::server
