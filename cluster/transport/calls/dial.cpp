#include "cluster/transport/calls/dial.h"

#include <fmt/format.h>
#include <grpcpp/alarm.h>

#include <algorithm>
#include <chrono>
#include <mutex>
#include <optional>
#include <utility>

#include "base/net/address_book.h"
#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/calls/dial_attempt.h"
#include "cluster/transport/calls/dial_plan.h"
#include "cluster/transport/sockets/node_registry.h"

namespace warren::transport {
namespace {

/// One search for a node. The look-up, the timer and the attempts report from their own threads, and
/// each report ends in advance().
class Dial : public std::enable_shared_from_this<Dial> {
 public:
  Dial(DialRequest request, DialDone done) : request_(std::move(request)), done_(std::move(done)) {
    if (request_.host.empty()) request_.host = host_part(request_.node_name);
    if (!request_.addresses) request_.addresses = std::make_shared<net::AddressBook>();
  }

  void start(Workers& workers) {
    keep_callback_threads();
    Guard guard(lock_);
    set_timer();
    if (!workers.run([self = shared_from_this()] { self->look_up(); }))
      finish(guard, make_error(Errc::exhausted, "too many nodes are being dialled at once"));
  }

 private:
  using Guard = std::unique_lock<std::mutex>;
  using Steady = std::chrono::steady_clock;
  using Ms = std::chrono::milliseconds;

  struct Tried {
    DialCandidate candidate;
    std::shared_ptr<DialAttempt> running;  ///< null once it has ended
    DialFailure failure{DialFailure::stranger};
    Error error{Errc::timeout, ""};
  };

  static std::chrono::system_clock::time_point for_grpc(Steady::time_point time) {
    return std::chrono::system_clock::now() + (time - Steady::now());
  }

  void look_up() {
    const auto entry = find_node(request_.node_name, request_.registry);
    Guard guard(lock_);
    if (entry) facts_.local_address = entry->local_address();
    if (entry) facts_.told_ports.push_back(entry->port);
    if (request_.port != 0) facts_.told_ports.push_back(request_.port);
    facts_.usual_ports = {request_.default_port};
    if (request_.host != host_part(request_.self.node_name)) facts_.usual_ports.push_back(request_.own_port);
    guard.unlock();
    const auto asked_at = request_.addresses->look_up(
        request_.host, weak_from_this(), [weak = weak_from_this()](const net::AddressBook::Answer& answer) {
          if (const auto self = weak.lock()) self->on_answer(answer);
        });
    guard.lock();
    // A look-up that an earlier dial began has had its head start.
    if (!answer_ && asked_at + step_ <= Steady::now()) advance(guard, false);
  }

  void on_answer(const net::AddressBook::Answer& answer) {
    Guard guard(lock_);
    answer_.emplace(answer);
    facts_.is_answer_fresh = answer.has_value();
    advance(guard, false);
  }

  void set_timer() {
    alarm_ = std::make_unique<grpc::Alarm>();
    alarm_->Set(for_grpc(std::min(Steady::now() + step_, deadline_)), [self = shared_from_this()](bool fired) {
      if (!fired) return;
      Guard guard(self->lock_);
      self->advance(guard, true);
    });
  }

  void on_outcome(std::size_t index, DialAttempt::Outcome outcome) {
    Guard guard(lock_);
    if (!done_) return;
    Tried& tried = tried_[index];
    tried.running = nullptr;
    if (outcome.session) request_.addresses->note_reached(request_.node_name, tried.candidate.at);
    if (outcome.session || outcome.failure == DialFailure::conclusive) return finish(guard, std::move(outcome.session));
    // A node of another cluster may listen on a port that was only a guess.
    const bool is_foreign = outcome.failure == DialFailure::refused && is_second_choice(tried.candidate);
    tried.failure = is_foreign ? DialFailure::stranger : outcome.failure;
    tried.error = outcome.session.error();
    if (outcome.told_port != 0) facts_.told_ports.insert(facts_.told_ports.begin(), outcome.told_port);
    advance(guard, false);
  }

  /// True if the node's port is known, and this is another one.
  bool is_second_choice(const DialCandidate& candidate) const {
    if (!facts_.told_ports.empty()) return candidate.at.port != facts_.told_ports.front();
    const auto& last = facts_.known.called_from ? facts_.known.called_from : facts_.known.last_good;
    return last && candidate.at.port != last->port;
  }

  /// Starts the next attempt, or ends the dial. The timer starts all addresses of a port at once.
  void advance(Guard& guard, bool is_timer) {
    if (!done_) return;
    const Steady::time_point now = Steady::now();
    if (tried_.empty() && now < began_ + Ms(request_.name_wait_ms)) deadline_ = now + limit_;
    facts_.known = request_.addresses->known(request_.host, request_.node_name);
    std::vector<DialCandidate> next = dial_candidates(facts_);
    std::erase_if(next, [this](const DialCandidate& candidate) { return was_tried(candidate); });
    const bool is_running = std::ranges::any_of(tried_, [](const Tried& each) { return each.running != nullptr; });
    if (now >= deadline_ || (next.empty() && !is_running && answer_)) return finish(guard, reason());
    if (is_timer) set_timer();

    std::vector<std::shared_ptr<DialAttempt>> attempts;
    for (const DialCandidate& candidate : next) {
      if (is_running && is_second_choice(candidate) && now < deadline_ - limit_ / 2) break;
      if (!attempts.empty() && (!is_timer || candidate.at.port != next.front().at.port)) break;
      attempts.push_back(std::make_shared<DialAttempt>(
          request_, candidate, for_grpc(deadline_),
          [self = shared_from_this(), index = tried_.size()](DialAttempt::Outcome outcome) {
            self->on_outcome(index, std::move(outcome));
          }));
      tried_.push_back({candidate, attempts.back()});
    }
    guard.unlock();
    for (const auto& attempt : attempts) attempt->start();
  }

  /// A remembered address that has failed is tried again when the name turns out to lead there.
  bool was_tried(const DialCandidate& candidate) const {
    return std::ranges::any_of(tried_, [&candidate](const Tried& each) {
      return each.candidate.at == candidate.at && (each.running || each.candidate.is_named || !candidate.is_named);
    });
  }

  Error reason() const {
    const auto best = std::ranges::max_element(tried_, {}, &Tried::failure);
    if (best != tried_.end() && best->failure == DialFailure::refused) return best->error;
    if (facts_.known.answer.empty()) return unresolved();
    // The node may run behind a silent address, so a closed port elsewhere must not be reported.
    for (const Tried& each : tried_)
      if (each.error.code == Errc::timeout && !is_second_choice(each.candidate)) return silent(each.candidate.at.port);
    if (best == tried_.end() || best->failure == DialFailure::stranger || best->error.code == Errc::timeout)
      return silent(best == tried_.end() ? request_.default_port : best->candidate.at.port);
    return best->error;
  }

  Error silent(std::uint16_t port) const {
    return make_error(Errc::timeout,
                      fmt::format("no answer from {} ({}) within {} ms; the host is down, hung or "
                                  "cut off, or a firewall drops port {}",
                                  request_.node_name, request_.host, request_.deadline_ms, port));
  }

  Error unresolved() const {
    if (!tried_.empty()) {
      const net::Endpoint& at = tried_.front().candidate.at;
      return make_error(Errc::unavailable,
                        fmt::format("{} does not answer at its last known address, {} port {}, and host name {} "
                                    "cannot be resolved on {}; check that the node runs, and check the DNS or /etc/hosts",
                                    request_.node_name, at.address, at.port, request_.host, own_host()));
    }
    if (answer_ && !*answer_) return make_error(Errc::not_found, answer_->error().text);
    return make_error(Errc::timeout,
                      fmt::format("host name {} was not resolved on {} within {} ms; check its "
                                  "DNS, or add the name to /etc/hosts",
                                  request_.host, own_host(), request_.name_wait_ms + request_.deadline_ms));
  }

  void finish(Guard& guard, Result<std::shared_ptr<Session>> outcome) {
    const DialDone done = std::exchange(done_, nullptr);
    const std::unique_ptr<grpc::Alarm> alarm = std::move(alarm_);
    const std::vector<Tried> tried = std::exchange(tried_, {});
    guard.unlock();
    for (const Tried& each : tried)
      if (each.running) each.running->cancel();
    done(std::move(outcome));
  }

  DialRequest request_;
  const Ms limit_{request_.deadline_ms};
  const Ms step_{std::clamp(limit_ / 8, Ms(1), net::kHeadStart)};
  const Steady::time_point began_{Steady::now()};

  std::mutex lock_;  ///< guards the following
  DialDone done_;    ///< null once the dial has ended
  Steady::time_point deadline_{began_ + limit_};
  std::unique_ptr<grpc::Alarm> alarm_;
  std::optional<net::AddressBook::Answer> answer_;
  DialFacts facts_;
  std::vector<Tried> tried_;
};

}  // namespace

Session::~Session() { wipe(proved.key); }

std::uint64_t Session::sign(grpc::ClientContext& context, const std::string& method,
                            const std::string& request) {
  const std::uint64_t number = ++counter;
  sign_call(context, proved, number, method, request);
  return number;
}

void dial(const std::shared_ptr<Workers>& workers, DialRequest request, DialDone done) {
  std::make_shared<Dial>(std::move(request), std::move(done))->start(*workers);
}

std::string host_part(const std::string& node_name) {
  const std::size_t at = node_name.find('@');
  return at == std::string::npos ? node_name : node_name.substr(at + 1);
}

}  // namespace warren::transport
