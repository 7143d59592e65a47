#include "tests/simulation/standby/link_env.h"

#include <algorithm>
#include <utility>

#include "node/standby/link/fitness.h"
#include "node/standby/link/responder.h"
#include "tests/simulation/standby/contents_calls.h"

namespace warren::simulation::sites {

/// One end of a connection between the clusters. No frame arrives after one that was lost.
class LinkEnv::End : public std::enable_shared_from_this<End> {
 public:
  End(ClusterNode& node, standby::Channel::Events events)
      : node_(node), events_(std::move(events)) {}

  void connect(const std::shared_ptr<End>& peer) {
    peer_ = peer;
    watch();
  }
  void close() { closed_ = true; }
  void send(std::string frame) {
    node_.site.world.after(node_.site.link_delay, [peer = peer_, frame = std::move(frame)] {
      if (const auto end = peer.lock()) end->receive(frame);
    });
  }

 private:
  void receive(const std::string& frame) {
    broken_ = broken_ || node_.site.link_is_cut;
    if (!closed_ && !broken_) node_.run([&] { events_.frame(frame); });
  }
  void watch() {
    node_.after(node_.site.world.prng.between(20'000, 600'000), [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self || self->closed_) return;
      const auto peer = self->peer_.lock();
      if (peer && !peer->closed_ && !self->broken_) return self->watch();
      self->closed_ = true;
      self->events_.closed(make_error(Errc::unavailable, "the connection has ended"));
    });
  }

  ClusterNode& node_;
  const standby::Channel::Events events_;
  std::weak_ptr<End> peer_;
  bool broken_{false}, closed_{false};
};

class LinkEnv::Dialled final : public standby::Channel {
 public:
  explicit Dialled(std::shared_ptr<End> end) : end_(std::move(end)) {}
  ~Dialled() override { end_->close(); }
  void send(std::string head, std::string bytes) override { end_->send(head + bytes); }

 private:
  const std::shared_ptr<End> end_;
};

struct LinkEnv::Accepted {
  explicit Accepted(LinkEnv& env)
      : responder(env,
                  [&env](const standby::Hello& standby, const boost::json::object&) {
                    if (env.inquiry_) env.inquiry_->heard_from(standby.id);
                  }),
        conversation(
            [this](const std::string& head, const std::string& bytes) { end->send(head + bytes); },
            [this, &env](const std::string& method, const standby::Body& body,
                         standby::Reply reply) {
              serve(env.node_.site, method, body, std::move(reply));
            }) {}

  void serve(Site& site, const std::string& method, const standby::Body& body,
             standby::Reply reply) {
    if (method == "read_ahead") ++site.reads_ahead;
    if (site.offers_read_ahead) return responder.serve(method, body, std::move(reply));
    if (site.reads_ahead != 0)
      throw Violation{"versions-mix", "the standby sends a request that was not offered"};
    responder.serve(method, body, [reply = std::move(reply)](Result<standby::Body> answer) {
      if (answer) answer->fields.erase("offers_read_ahead");
      reply(std::move(answer));
    });
  }

  standby::Responder responder;
  standby::Conversation conversation;
  std::shared_ptr<End> end;
  bool over{false};
};

LinkEnv::LinkEnv(ClusterNode& node) : node_(node) {}
LinkEnv::~LinkEnv() = default;

std::shared_ptr<LinkEnv::End> LinkEnv::accept() {
  Accepted& accepted = *accepted_.emplace_back(std::make_unique<Accepted>(*this));
  const auto on_frame = [&accepted](std::string frame) {
    if (const auto taken = accepted.conversation.on_frame(std::move(frame)); !taken)
      throw Violation{"frames-are-whole", taken.error().text};
  };
  const auto on_closed = [&accepted](const Error&) {
    accepted.over = true;
    accepted.responder.thaw();
  };
  accepted.end = std::make_shared<End>(node_, standby::Channel::Events{on_frame, on_closed});
  return accepted.end;
}

std::unique_ptr<standby::Channel> LinkEnv::dial(const standby::Address& address,
                                                const std::string& key,
                                                standby::Channel::Events events) {
  const auto near = std::make_shared<End>(node_, std::move(events));
  std::shared_ptr<End> far;
  for (ClusterNode& node : node_.site.other->nodes)
    if (node_.site.can_dial && node.host == address.host && node.up() && node.role().key == key)
      far = node.link->accept();
  near->connect(far);
  if (far) far->connect(near);
  return std::make_unique<Dialled>(near);
}

void LinkEnv::tick() {
  std::erase_if(accepted_, [](const auto& accepted) { return accepted->over; });
  if (!has_started_) {
    if (!inquiry_ && in_majority() && node_.applied == node_.site.changes())
      inquiry_.emplace(*this);
    if (!inquiry_ || inquiry_->tick()) return;
    inquiry_.reset();
    has_started_ = true;
  }
  if (request_ && !request_->tick()) request_.reset();
  const bool leads = node_.site.leader() == &node_;
  driver_.tick(leads);
  if (!leads || steady_ms() < share_at_) return;
  share_at_ = steady_ms() + 450;
  for (ClusterNode& member : node_.site.nodes)
    if (&member != &node_ && node_.site.reaches(node_, member))
      member.link->driver_.take_progress(driver_.progress());
}

void LinkEnv::follow() {
  const Site& primary = *node_.site.other;
  if (!request_)
    request_.emplace(*this,
                     standby::FollowRequest::Options{
                         primary.addresses(), standby::credential_text(primary.role().key), true},
                     [](const Result<void>&) {});
}

void LinkEnv::propose(std::vector<metadata::Command> commands, Proposed done) {
  node_.propose(std::move(commands), std::move(done), {});
}

void LinkEnv::call(const std::string& method, standby::Body request, standby::Reply reply) {
  call_contents(node_, method, std::move(request), std::move(reply));
}

/// As on a real node, a member that is cut off is not waited for.
void LinkEnv::await_quiet(std::uint64_t revision, standby::Reply reply) {
  node_.after(20'000, [this, revision, reply = std::move(reply)] {
    if (node_.role().revision != revision || !in_majority())
      return reply(make_error(Errc::unavailable, "the primary has not become quiet"));
    const auto is_quiet = [&](const ClusterNode& member) {
      return !node_.site.reaches(node_, member) ||
             (member.role().revision >= revision && !member.client &&
              member.groups->bytes_in_flight() == 0 &&
              member.broker->queues().dead_letters().under_way() == 0);
    };
    std::ranges::all_of(node_.site.nodes, is_quiet) ? reply(standby::Body{})
                                                    : await_quiet(revision, reply);
  });
}

void LinkEnv::profile(standby::Reply reply) {
  node_.after(1'000,
              [reply = std::move(reply)] { reply(standby::Body{standby::cluster_profile({})}); });
}

void LinkEnv::in_slices(std::function<bool()> step) {
  node_.after(50, [this, step = std::move(step)] {
    if (step()) in_slices(step);
  });
}

}  // namespace warren::simulation::sites
