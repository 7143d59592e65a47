#include "cluster/transport/calls/doctor.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <future>

#include "base/error_cause.h"
#include "base/net/address_book.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "cluster/transport/calls/async_call.h"
#include "cluster/transport/calls/dial.h"
#include "cluster/transport/calls/warning_board.h"
#include "cluster/transport/sockets/node_registry.h"
#include "cluster/transport/sockets/resolver.h"

namespace warren::transport {
namespace {

namespace json = boost::json;

constexpr std::size_t kReportMaxBytes = 1u << 20;
constexpr std::size_t kLargeCallBytes = 20'000;  // more than two jumbo frames
constexpr Millis kSlowLookUpMs = 3'000;
constexpr const char* kOk = "ok";
constexpr const char* kWarning = "warning";
constexpr const char* kFailed = "failed";
constexpr const char* kSkipped = "skipped";

Millis wall_now() {
  return std::chrono::duration_cast<std::chrono::milliseconds>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

/// The checks that come of reaching the other node, in their order.
const std::vector<std::string> kReaching{"name",     "port",    "node",   "cookie",
                                         "versions", "cluster", "clocks", "packets", "reverse"};

class Doctor : public std::enable_shared_from_this<Doctor> {
 public:
  Doctor(std::shared_ptr<Workers> workers, DoctorOptions options,
         std::function<void(std::vector<DoctorCheck>)> done)
      : workers_(std::move(workers)), options_(std::move(options)), done_(std::move(done)) {}

  /// On a worker.
  void start() {
    if (options_.checks_self) {
      own_cookie();
      own_name();
      if (const std::string why = options_.addresses->write_failure(); !why.empty())
        say("addresses", kWarning, why + "; after a restart, this node may need the DNS to find the others");
      // A node that asks for the reverse check lists the warnings itself.
      if (options_.reverse && options_.warnings)
        for (const NodeWarning& one : options_.warnings->warnings()) say(one.kind, kWarning, one.text);
    }
    if (options_.other.empty()) return finish();
    if (options_.other == options_.self.node_name) {
      say("node", kFailed, options_.other + " is this node itself; name the other one");
      return finish();
    }
    if (!other_name()) return finish();
    DialRequest request = dial_request(options_, options_.other);
    // Clusters are compared below, with a text of their own: a handshake between two would end.
    request.self.cluster_id.clear();
    dial(workers_, std::move(request),
         [self = shared_from_this()](Result<std::shared_ptr<Session>> outcome) {
           if (outcome) {
             self->reached(*outcome);
           } else {
             self->not_reached(outcome.error());
           }
         });
  }

 private:
  void say(std::string check, const char* status, std::string text) {
    checks_.push_back({std::move(check), status, std::move(text)});
  }

  void own_cookie() {
    const Cookie& cookie = options_.cookies.front();
    if (cookie.source != "file") return say("own cookie", kOk, cookie.describe());
    CookieSearch search;
    search.files = {cookie.file};
    const Result<Cookie> now = find_cookie(search);
    if (!now) return say("own cookie", kFailed, now.error().text);
    if (now->secret != cookie.secret) {
      return say("own cookie", kFailed,
                 fmt::format("the file was changed after the node started: the node uses fingerprint {}, the file ({}) "
                             "has {}; restart the node, or put the old cookie back",
                             cookie.fingerprint(), now->describe(), now->fingerprint()));
    }
    const std::string user = user_name(::geteuid());
    if (now->owner != user) {
      return say("own cookie", kWarning,
                 fmt::format("{}; the node runs as {}: {}", now->describe(), user,
                             printed_command("chown", {}, {user, now->file})));
    }
    std::string text = now->describe();
    if (options_.cookies.size() > 1)
      text += fmt::format("; also accepted: fingerprint {}", options_.cookies[1].fingerprint());
    say("own cookie", kOk, std::move(text));
  }

  /// Errors: those of the look-up; timeout.
  net::AddressBook::Answer resolve(const std::string& host, Millis limit) {
    const auto answer = std::make_shared<std::promise<net::AddressBook::Answer>>();
    auto future = answer->get_future();
    options_.addresses->look_up(host, weak_from_this(),
                                [answer](const net::AddressBook::Answer& found) { answer->set_value(found); });
    if (future.wait_for(std::chrono::milliseconds(limit)) == std::future_status::ready) return future.get();
    return make_error(Errc::timeout, fmt::format("host name {} was not resolved within {} ms; check the name servers, "
                                                 "or add it to /etc/hosts", host, limit));
  }

  void own_name() {
    const std::string host = host_part(options_.self.node_name);
    const Result<std::vector<std::string>> addresses = resolve(host, kSlowLookUpMs);
    if (!addresses)
      return say("own name", addresses.error().code == Errc::timeout ? kWarning : kFailed, addresses.error().text);
    const bool own = std::all_of(addresses->begin(), addresses->end(), is_own_address);
    if (!own) {
      return say("own name", kFailed,
                 fmt::format("{} resolves to {}, which is not an address of this host; correct "
                             "/etc/hosts or the DNS",
                             host, fmt::join(*addresses, ", ")));
    }
    const bool inside = std::all_of(addresses->begin(), addresses->end(), [](const std::string& a) {
      return a.starts_with("127.") || a == "::1";
    });
    say("own name", kOk,
        fmt::format("{} resolves to {}{}; inter-node port {}", host, fmt::join(*addresses, ", "),
                    inside ? " (only inside this host: others must resolve it to another address)"
                           : "",
                    options_.own_port));
  }

  bool other_name() {
    const std::string host = host_part(options_.other);
    const bool is_known = !options_.addresses->known(host, options_.other).empty();
    const Result<std::vector<std::string>> addresses = resolve(host, is_known ? kSlowLookUpMs : kFirstLookUpMs);
    if (!addresses && is_known) {
      say("name", kWarning, addresses.error().text + "; the last known address is used");
      return true;
    }
    if (!addresses) {
      fail_at("name", addresses.error().text);
      return false;
    }
    const bool here = std::any_of(addresses->begin(), addresses->end(), is_own_address);
    if (here && host != host_part(options_.self.node_name) &&
        !find_node(options_.other, options_.registry)) {
      fail_at("name", fmt::format("{} resolves to {}, which is this host, and no node {} runs here; "
                                  "correct /etc/hosts or the DNS",
                                  host, fmt::join(*addresses, ", "), options_.other));
      return false;
    }
    say("name", kOk, fmt::format("{} resolves to {}", host, fmt::join(*addresses, ", ")));
    return true;
  }

  /// This check failed; those behind it cannot be made.
  void fail_at(const std::string& check, const std::string& text) {
    bool behind = false;
    for (const std::string& each : kReaching) {
      const bool made = std::any_of(checks_.begin(), checks_.end(),
                                    [&](const DoctorCheck& done) { return done.check == each; });
      if (each == check) {
        say(each, kFailed, text);
        behind = true;
      } else if (behind) {
        say(each, kSkipped, "not checked");
      } else if (!made) {
        say(each, kOk, "passed");
      }
    }
  }

  void not_reached(const Error& why) {
    switch (why.code) {
      case Errc::not_found: fail_at("name", why.text); break;
      case Errc::unauthenticated: fail_at("cookie", why.text); break;
      case Errc::unsupported: fail_at("versions", why.text); break;
      case Errc::conflict: fail_at("cluster", why.text); break;
      case Errc::unavailable:
        fail_at(why.cause == Cause::other_node_answered ? "node" : "port", why.text);
        break;
      case Errc::timeout: fail_at("port", why.text); break;
      default: fail_at("cookie", why.text); break;
    }
    finish();
  }

  void reached(const std::shared_ptr<Session>& session) {
    const PeerIdentity& mine = options_.self;
    const PeerIdentity& theirs = session->proved.server;
    say("port", kOk, fmt::format("{} port {} answers", session->address, session->port));
    say("node", kOk, theirs.node_name);
    say("cookie", kOk,
        options_.cookies.size() > 1
            ? "it accepts one of the two cookies that this node has during the rotation"
            : fmt::format("the same on both sides, fingerprint {}", options_.cookies.front().fingerprint()));
    say("versions", mine.product_version == theirs.product_version ? kOk : kWarning,
        fmt::format("{} runs {} (protocol {} to {}), {} runs {} (protocol {} to {})", mine.node_name,
                    mine.product_version, mine.version_min, mine.version_max, theirs.node_name,
                    theirs.product_version, theirs.version_min, theirs.version_max));
    compare_clusters(theirs);
    const Millis wall = wall_now();
    const auto clocks = clock_warning(mine.node_name, wall, theirs.node_name, wall + session->skew_ms,
                                      options_.clock_skew_ms);
    say("clocks", clocks ? kWarning : kOk,
        clocks ? *clocks : fmt::format("{} ms apart", std::abs(session->skew_ms)));
    send_large_packets(session);
  }

  /// The transport of every release refuses this call once it has received all of it.
  void send_large_packets(const std::shared_ptr<Session>& session) {
    const json::object args{{"padding", std::string(kLargeCallBytes, 'x')}};
    const Millis deadline_ms = options_.deadline_ms * 3 / 5;
    async_call(session, "locate_node", args, deadline_ms, kReportMaxBytes,
               [self = shared_from_this(), session](const CallOutcome& outcome) {
                 if (outcome.answer || outcome.answer.error().code == Errc::invalid_argument) {
                   self->say("packets", kOk, fmt::format("a message of {} bytes arrives", kLargeCallBytes));
                   return self->ask_for_reverse(session);
                 }
                 self->fail_at("packets",
                               fmt::format("small messages reach {}, but one of {} bytes does not ({}); compare the MTU "
                                           "of both hosts with that of the network between them",
                                           self->options_.other, kLargeCallBytes, outcome.answer.error().text));
                 self->finish();
               });
  }

  void ask_for_reverse(const std::shared_ptr<Session>& session) {
    if (!options_.reverse) return finish();
    json::object args{{"node", options_.self.node_name}, {"reverse", false}};
    async_call(session, "cluster_doctor", args, kFirstLookUpMs + options_.deadline_ms * 2, kReportMaxBytes,
               [self = shared_from_this()](const CallOutcome& outcome) { self->reversed(outcome); });
  }

  void compare_clusters(const PeerIdentity& theirs) {
    const PeerIdentity& mine = options_.self;
    const auto shown = [](const std::string& id) { return id.empty() ? std::string("none") : id; };
    if (!mine.cluster_id.empty() && mine.cluster_id == theirs.cluster_id)
      return say("cluster", kOk, "both belong to cluster " + mine.cluster_id);
    // Not a failure: before a join it cannot be otherwise.
    say("cluster", kOk,
        fmt::format("{} belongs to cluster {}, {} to {}: two clusters do not merge; a node that is "
                    "reset can join the other's",
                    mine.node_name, shown(mine.cluster_id), theirs.node_name,
                    shown(theirs.cluster_id)));
  }

  void reversed(const CallOutcome& outcome) {
    if (!outcome.answer) {
      say("reverse", kFailed,
          fmt::format("{} was asked to check from its side: {}", options_.other,
                      outcome.answer.error().text));
      return finish();
    }
    bool bad = false;
    for (const json::value& each : array_in(outcome.answer->result, "checks")) {
      const std::string status = text_in(each, "status");
      if (status != kFailed && status != kWarning) continue;
      bad = true;
      say("reverse", status == kFailed ? kFailed : kWarning,
          fmt::format("from {}: {}: {}", options_.other, text_in(each, "check"), text_in(each, "text")));
    }
    if (!bad) {
      say("reverse", kOk,
          fmt::format("{} reaches {} as well", options_.other, options_.self.node_name));
    }
    finish();
  }

  void finish() {
    const auto done = std::move(done_);
    done(std::move(checks_));
  }

  std::shared_ptr<Workers> workers_;
  DoctorOptions options_;
  std::function<void(std::vector<DoctorCheck>)> done_;
  std::vector<DoctorCheck> checks_;
};

}  // namespace

DialRequest dial_request(const DoctorOptions& options, const std::string& node_name) {
  DialRequest request;
  request.node_name = node_name;
  request.default_port = options.default_port;
  request.own_port = options.own_port;
  request.addresses = options.addresses;
  request.registry = options.registry;
  request.cookies = options.cookies;
  request.self = options.self;
  request.patience = kPatientChannel;
  request.deadline_ms = options.connect_timeout_ms;
  request.name_wait_ms = kFirstLookUpMs;
  return request;
}

json::object doctor_report(const DoctorOptions& options, const std::vector<DoctorCheck>& checks) {
  json::array lines;
  bool ok = true;
  for (const DoctorCheck& each : checks) {
    ok = ok && each.status != kFailed;
    lines.push_back(
        json::object{{"check", each.check}, {"status", each.status}, {"text", each.text}});
  }
  return {{"node", options.self.node_name},
          {"other", options.other},
          {"ok", ok},
          {"checks", std::move(lines)}};
}

void run_doctor(const std::shared_ptr<Workers>& workers, DoctorOptions options,
                std::function<void(std::vector<DoctorCheck>)> done) {
  auto doctor = std::make_shared<Doctor>(workers, std::move(options), done);
  if (!workers->run([doctor] { doctor->start(); }))
    done({{"doctor", kFailed, "too many names are being resolved at once; try again"}});
}

}  // namespace warren::transport
