#include "tests/simulation/standby/site.h"

#include <algorithm>
#include <utility>

#include "base/release.h"

namespace warren::simulation::sites {

Site::Site(World& in, std::string called, int size)
    : world(in),
      name(std::move(called)),
      network(
          world,
          [this](int to, const std::shared_ptr<const Packet>& packet) {
            at(to).run([&] { at(to).replica->on_frame(packet->sender, {packet, &packet->bytes}); });
          }),
      lanes(world, network, size, lane_events()) {
  metadata::PutCluster cluster{{std::string(16, name.front()), name, {}}};
  for (const FeatureFlag& flag : release().flags) cluster.def.flags.emplace_back(flag.name);
  commit(cluster);
  for (int slot = 0; slot < size; ++slot) {
    const ClusterNode& node = nodes.emplace_back(*this, slot);
    commit(metadata::PutMember{
        {node.id.value, fmt::format("{:016}", node.id.value), "rabbit@" + node.name, false}, 0});
  }
  metadata::PutVhost vhost;
  vhost.def.name = "/";
  commit(vhost);
  elect();
}

Site::~Site() { stop_all(); }

Lanes::Events Site::lane_events() {
  return {.awake = [this](int slot) { return at(slot).up(); },
          .id = [this](int slot) { return at(slot).id; },
          .up =
              [this](int slot, raft::NodeId peer) {
                at(slot).run([&] { at(slot).broker->pipes().on_peer_up(peer.value); });
              },
          .down =
              [this](int slot, raft::NodeId peer) {
                at(slot).run([&] {
                  at(slot).replica->on_peer_down(peer);
                  at(slot).broker->pipes().on_peer_down(peer.value);
                });
              },
          .frame =
              [this](int slot, raft::NodeId from, const std::string& frame) {
                at(slot).run([&] { at(slot).broker->pipes().on_frame(from.value, frame); });
              }};
}

void Site::start_all() {
  for (ClusterNode& node : nodes) node.start();
}

void Site::stop_all() {
  for (ClusterNode& node : nodes) node.stop(true);
}

std::vector<std::string> Site::addresses() const {
  std::vector<std::string> all;
  all.reserve(nodes.size());
  for (const ClusterNode& node : nodes) all.push_back(node.host + ":26672");
  return all;
}

bool Site::reaches(const ClusterNode& from, const ClusterNode& to) const {
  return from.up() && to.up() && (&from == &to || !network.cut(from.slot, to.slot));
}

bool Site::has_majority(const ClusterNode& node) const {
  const auto is_reached = [&](const ClusterNode& to) { return reaches(node, to); };
  return 2 * std::ranges::count_if(nodes, is_reached) > std::ssize(nodes);
}

/// A leader that has lost its majority notices that only at the next election.
void Site::elect() {
  world.after(300'000, [this] { elect(); });
  if (leader_ != nullptr && has_majority(*leader_)) return;
  leader_ = nullptr;
  for (ClusterNode& node : nodes)
    if (has_majority(node) && node.applied == changes()) leader_ = &node;
}

// ---- the catalogue ------------------------------------------------------------------------------

void Site::commit(metadata::Command command) { append({{std::move(command)}}); }

void Site::propose(ClusterNode& node, std::vector<metadata::Command> commands, Proposed done) {
  node.after(4'000, [this, &node, commands = std::move(commands), done = std::move(done)] {
    if (has_majority(node)) return append({commands, &node, node.life, done});
    node.after(1'000'000, [count = commands.size(), done] {
      if (done)
        done(std::vector<Result<void>>(count, make_error(Errc::unavailable, "no majority")));
    });
  });
}

void Site::append(Change change) {
  const metadata::SiteRole before = role().role;
  for (metadata::Command& command : change.commands) {
    auto* declare = std::get_if<metadata::DeclareQueue>(&command);
    if (declare != nullptr) declare->def.uid = catalogue_.next_uid();
    if (declare != nullptr && !declare->def.exclusive) {
      metadata::QueueDef& def = declare->def;
      def.copies = static_cast<std::uint32_t>(nodes.size());
      const std::uint64_t first = world.prng.below(nodes.size());
      for (std::uint64_t n = 0; n < nodes.size(); ++n)
        def.replicas.push_back(1 + (first + n) % nodes.size());
      def.home = def.replicas.front();
    }
    if (!catalogue_.apply(command)) break;
  }
  if (role().role != before) world.trace("{} is {}", name, metadata::site_role_name(role().role));
  changes_.push_back(std::move(change));
  for (ClusterNode& node : nodes)
    if (node.up()) tell(node);
}

void Site::tell(ClusterNode& node) {
  node.after(world.prng.between(300, 30'000), [this, &node, until = changes()] {
    has_majority(node) ? apply_changes(node, until) : tell(node);
  });
}

void Site::apply_changes(ClusterNode& node, std::size_t until) {
  while (node.applied < until) {
    const Change& change = changes_[node.applied++];
    const bool is_own = change.proposer == &node && change.life == node.life;
    std::vector<Result<void>> results;
    for (const metadata::Command& command : change.commands) {
      Result<void> result = results.empty() ? Result<void>() : results.back();
      if (result)
        if (const auto applied = node.broker->commit(command, is_own); !applied)
          result = applied.error();
      results.push_back(std::move(result));
    }
    if (is_own && change.done) node.after(5, [&change, results] { change.done(results); });
  }
}

}  // namespace warren::simulation::sites
