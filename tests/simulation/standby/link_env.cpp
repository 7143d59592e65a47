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
  End(const LinkEnv& env, standby::Channel::Events events)
      : site_(env.site_), app_(env.app_), events_(std::move(events)) {}

  void connect(const std::shared_ptr<End>& peer) {
    peer_ = peer;
    watch();
  }
  void close() { closed_ = true; }
  void send(std::string frame) {
    site_.world.after(site_.link_delay, [peer = peer_, frame = std::move(frame)] {
      if (const auto end = peer.lock()) end->receive(frame);
    });
  }

 private:
  void receive(const std::string& frame) {
    broken_ = broken_ || site_.link_is_cut;
    if (!closed_ && !broken_) events_.frame(frame);
  }
  void watch() {
    run_after(app_, site_.world.prng.between(20'000, 600'000), [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self || self->closed_) return;
      const auto peer = self->peer_.lock();
      if (peer && !peer->closed_ && !self->broken_) return self->watch();
      self->closed_ = true;
      self->events_.closed(make_error(Errc::unavailable, "the connection has ended"));
    });
  }

  const LinkedCluster& site_;
  App& app_;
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
              serve(env.site_, method, body, std::move(reply));
            }) {}

  void serve(LinkedCluster& site, const std::string& method, const standby::Body& body,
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

LinkEnv::LinkEnv(LinkedCluster& site, App& app) : site_(site), app_(app) {}
LinkEnv::~LinkEnv() { site_.note_role(app_); }

// ---- the connections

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
  accepted.end = std::make_shared<End>(*this, standby::Channel::Events{on_frame, on_closed});
  return accepted.end;
}

std::unique_ptr<standby::Channel> LinkEnv::dial(const standby::Address& address,
                                                const std::string& key,
                                                standby::Channel::Events events) {
  const auto near = std::make_shared<End>(*this, std::move(events));
  std::shared_ptr<End> far;
  const LinkedCluster& other = *site_.other;
  if (const auto host = std::ranges::find(other.hosts, address.host); host != other.hosts.end()) {
    LinkEnv* callee =
        LinkedCluster::link_of(other.machine(static_cast<int>(host - other.hosts.begin())));
    if (site_.can_dial && callee != nullptr && callee->role().key == key) far = callee->accept();
  }
  near->connect(far);
  if (far) far->connect(near);
  return std::make_unique<Dialled>(near);
}

// ---- the service

void LinkEnv::start(std::function<void()> done) {
  go_on_starting_ = std::move(done);
  inquiry_.emplace(*this);
  tick();
}

/// The intervals are those of server::StandbyService.
void LinkEnv::tick() {
  std::erase_if(accepted_, [](const auto& accepted) { return accepted->over; });
  const bool is_busy = inquiry_ ? inquire() : drive();
  app_.loop().after(is_busy ? 25 : 500, [this, number = ++ticks_] {
    if (number == ticks_) tick();
  });
}

bool LinkEnv::inquire() {
  if (inquiry_->tick()) return true;
  inquiry_.reset();
  go_on_starting_();
  return false;
}

bool LinkEnv::drive() {
  if (role().passive()) client_.reset();
  if (request_ && !request_->tick()) request_.reset();
  const bool leads = app_.group().leads();
  const bool is_busy = driver_.tick(leads) || request_;
  if (!leads || steady_ms() < share_at_) return is_busy;
  share_at_ = steady_ms() + 450;
  for (const App* member : site_.apps())
    if (member != &app_ && site_.reaches(app_.machine(), member->machine()))
      LinkedCluster::link_of(member->machine())->driver_.take_progress(driver_.progress());
  return is_busy;
}

void LinkEnv::serve_client(Promises& promises) {
  // A cluster without a revision is the second one, before it begins to follow.
  if (app_.client() == nullptr || role().passive() || role().revision == 0) return;
  if (!client_) client_ = std::make_unique<Client>(app_, promises);
  client_->act();
}

void LinkEnv::follow() {
  if (request_) return;
  LinkedCluster& primary = *site_.other;
  request_.emplace(*this,
                   standby::FollowRequest::Options{
                       primary.addresses(), standby::credential_text(primary.role().key), true},
                   [](const Result<void>&) {});
  tick();
}

void LinkEnv::promote(standby::SiteDriver::Answer answer) {
  driver_.promote(false, std::move(answer));
  tick();
}

void LinkEnv::switch_over(Millis catch_up_ms, standby::SiteDriver::Answer answer) {
  driver_.switchover({{}, false, false, steady_ms() + catch_up_ms}, std::move(answer));
  tick();
}

// ---- the environment

void LinkEnv::propose(std::vector<metadata::Command> commands, Proposed done) {
  propose_on(app_, std::move(commands), std::move(done));
}

void LinkEnv::call(const std::string& method, standby::Body request, standby::Reply reply) {
  call_contents(site_, app_, method, std::move(request), std::move(reply));
}

/// Closes the client if the cluster is passive.
bool LinkEnv::becomes_quiet(std::uint64_t revision) {
  if (role().revision < revision || !role().passive()) return false;
  if (std::exchange(client_, nullptr)) return false;
  return app_.broker().vhost("/")->policy_pass.expired() &&
         app_.queue_groups().bytes_in_flight() == 0 &&
         app_.broker().queues().sender().under_way() == 0;
}

void LinkEnv::await_quiet(std::uint64_t revision, standby::Reply reply) {
  poll_quiet(revision, steady_ms() + 10'000, std::move(reply));
}

/// As on a real node, a member is not waited for if it starts, or is unreachable and suspected.
void LinkEnv::poll_quiet(std::uint64_t revision, Millis until, standby::Reply reply) {
  run_after(app_, 20'000, [this, revision, until, reply = std::move(reply)] {
    const auto is_quiet = [&](const Machine* member) {
      if (member == &app_.machine()) return becomes_quiet(revision);
      if (!member->process || site_.is_cut(app_.machine(), *member))
        return app_.broker().env().suspects(member->id().value);
      return member->app() == nullptr || LinkedCluster::link_of(*member)->becomes_quiet(revision);
    };
    const whole_nodes::Machines members = site_.machines();
    if (std::ranges::count_if(members, is_quiet) == std::ssize(members))
      return reply(standby::Body{});
    if (role().revision != revision || steady_ms() >= until)
      return reply(make_error(Errc::unavailable, "the primary has not become quiet"));
    poll_quiet(revision, until, reply);
  });
}

void LinkEnv::profile(standby::Reply reply) {
  run_after(app_, 1'000,
            [reply = std::move(reply)] { reply(standby::Body{standby::cluster_profile({})}); });
}

void LinkEnv::in_slices(std::function<bool()> step) {
  app_.broker().env().in_slices("standby", std::move(step));
}

}  // namespace warren::simulation::sites
