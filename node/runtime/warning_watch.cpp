#include "node/runtime/warning_watch.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "cluster/lifecycle/peer_status.h"
#include "cluster/transport/sockets/tls_files.h"
#include "node/net/client_ports.h"
#include "node/runtime/certificate_expiry.h"
#include "node/runtime/kept_stores.h"
#include "node/runtime/node.h"
#include "node/runtime/node_brief.h"
#include "node/runtime/node_facts.h"
#include "node/runtime/revocation_watch.h"
#include "node/runtime/shared_settings.h"

namespace warren::server {

namespace json = boost::json;
using transport::NodeWarning;
using transport::NodeWarnings;

namespace {

constexpr Millis kDayMs = 86'400'000;

/// Returns the certificate files that the configuration names.
std::set<net::CertificateFile> configured_certificates(const Node& node) {
  const bool asks_kubernetes = node.settings().cluster.in_kubernetes;
  std::set<net::CertificateFile> files;
  for (const config::Entry& entry : node.config().entries()) {
    const auto* path = std::get_if<std::string>(&entry.value);
    if (path == nullptr || path->empty()) continue;
    if (entry.key.ends_with("certfile") ||
        (asks_kubernetes && entry.key.ends_with("k8s.cert_path")))
      files.insert(net::CertificateFile{*path});
  }
  return files;
}

/// May wait for the disc.
HostFacts measure_host(const std::string& data_dir, int descriptor_max, std::int64_t stores_max) {
  struct statvfs disc = {};
  if (statvfs(data_dir.c_str(), &disc) != 0) disc = {};
  return {.descriptors = open_files(),
          .descriptors_max = static_cast<std::size_t>(descriptor_max),
          .data_dir = data_dir,
          .inodes = disc.f_files,
          .free_inodes = disc.f_favail,
          .kept_stores = kept_stores(data_dir, static_cast<std::size_t>(stores_max))};
}

/// The last answer of another member.
struct MemberReport {
  std::optional<std::int64_t> started_ms;
  Millis ask_at{0};
  SettingValues settings;
  NodeWarnings warnings;

  void read(const std::string& member, const json::value& answer) {
    settings.clear();
    warnings.clear();
    for (const auto& one : object_in(answer, "settings"))
      if (one.value().is_string())
        settings[std::string(one.key())] = std::string(one.value().get_string());
    for (const json::value& one : array_in(answer, "warnings"))
      if (const json::object* row = one.if_object())
        warnings.insert(NodeWarning{text_in(*row, "kind"), member, text_in(*row, "text")});
  }
};

}  // namespace

class WarningWatch::Checks : public std::enable_shared_from_this<Checks> {
 public:
  Checks(Node& node, transport::WarningBoard& board, Judge judge)
      : node_(node), board_(board), judge_(judge) {
    certificates_.configured = configured_certificates(node);
  }

  void schedule() {
    node_.loop().after(kTickMs, [weak = weak_from_this()] {
      if (const auto watch = weak.lock()) watch->tick();
    });
  }

  void set_definitions_fault(std::string fault) { definitions_fault_ = std::move(fault); }

 private:
  static constexpr Millis kTickMs = 2'000, kMeasureMs = 10'000, kAskMs = 20'000;

  const std::string& self() const { return node_.settings().node_name; }

  /// Certificates are checked without the app too, because an expired one can keep it from
  /// starting.
  void tick() {
    schedule();
    App* const app = node_.app_stops() ? nullptr : node_.app();
    if (const Millis now = node_.loop().steady_ms(); now >= measure_at_) {
      measure_at_ = now + (app != nullptr ? kMeasureMs : kTickMs);
      read_certificates(now);
      if (app != nullptr) measure_shortages(*app);
    }
    if (app != nullptr) {
      ask_members(*app);
    } else {
      members_.clear();
      shortages_.found = {};
    }
    publish();
  }

  void read_certificates(Millis now) {
    if (certificates_.is_reading) return;
    auto files = net::CertificatesInUse::of_process().collect();
    files.insert(certificates_.configured.begin(), certificates_.configured.end());
    if (files.empty() && transport::tls_in_use().empty() &&
        !certificates_.reader->remembers_files())
      return certificates_.expiries.clear();
    certificates_.is_reading = true;
    node_.loop().background().run(
        [weak = weak_from_this(), reader = certificates_.reader, files = std::move(files), now] {
          return [weak, expiries = reader->read(files, now)] {
            const auto watch = weak.lock();
            if (!watch) return;
            watch->certificates_.is_reading = false;
            watch->certificates_.expiries = expiries;
          };
        });
  }

  /// The store's reader does the work, so that a hung disc does not hold the background thread.
  void measure_shortages(App& app) {
    if (shortages_.pending.is_started() && !shortages_.app.expired()) return;
    shortages_.app = app.life();
    shortages_.pending.start(app.store().reader(),
                             std::bind_front(measure_host, node_.settings().data_dir,
                                             app.ports().sockets().descriptor_max,
                                             node_.config().get_int("warren.kept_stores")),
                             [] {});
  }

  /// Only members with a brief are asked, because a session to them exists already.
  void ask_members(App& app) {
    const Millis now = node_.loop().steady_ms();
    auto earlier = std::exchange(members_, {});
    for (const auto& [id, member] : app.broker().catalogue().members()) {
      const membership::NodeBrief* brief = node_.cluster().peer_status().last_brief(id);
      if (brief == nullptr || !brief->running) continue;
      MemberReport& report = members_[member.name];
      if (MemberReport& last = earlier[member.name]; last.started_ms == brief->started_ms)
        report = std::move(last);
      report.started_ms = brief->started_ms;
      if (now < report.ask_at) continue;
      report.ask_at = now + kAskMs;
      ask_for_report(member.name);
    }
  }

  void ask_for_report(const std::string& member) {
    node_.cluster().ask(member, "node_warnings", {}, kAskMs / 2,
                        [weak = weak_from_this(), member](const Result<json::value>& answer) {
                          const auto watch = weak.lock();
                          if (answer && watch && watch->members_.contains(member))
                            watch->members_[member].read(member, *answer);
                        });
  }

  void publish() {
    if (shortages_.pending.is_ready()) shortages_.found = shortages_.pending.take();
    NodeFacts facts{self(), node_.loop().wall_ms(), shortages_.found, certificates_.expiries,
                    revocation_.tick(node_.log())};
    if (!members_.empty())
      facts.settings = shared_settings(node_.config(), node_.local_state().cluster_id);
    for (const auto& [name, report] : members_) facts.settings_of_members[name] = report.settings;
    facts.definitions_fault = definitions_fault_;
    NodeWarnings all = judge_(facts);
    log_own(all);
    for (const auto& [name, report] : members_)
      all.insert(report.warnings.begin(), report.warnings.end());
    board_.replace(std::move(all));
  }

  /// A warning is logged when it begins, and once a day while it lasts.
  void log_own(const NodeWarnings& own) {
    const Millis now = node_.loop().steady_ms();
    std::erase_if(log_at_, [&](const auto& one) { return !own.contains(one.first); });
    for (const NodeWarning& one : own) {
      if (now < log_at_[one]) continue;
      log_at_[one] = now + kDayMs;
      node_.log().warning(LogArea::general, "{}", one.text);
    }
  }

  Node& node_;
  transport::WarningBoard& board_;
  const Judge judge_;
  Millis measure_at_{0};
  struct {
    std::set<net::CertificateFile> configured;
    std::shared_ptr<ExpiryReader> reader = std::make_shared<ExpiryReader>();
    bool is_reading{false};
    std::set<CertificateExpiry> expiries;
  } certificates_;
  struct {
    storage::PendingRead<HostFacts> pending;
    std::weak_ptr<const void> app;  ///< a job never ends once its app has stopped
    HostFacts found;
  } shortages_;
  RevocationWatch revocation_;
  std::string definitions_fault_;
  std::map<std::string, MemberReport> members_;
  std::map<NodeWarning, Millis> log_at_;
};

WarningWatch::WarningWatch(Node& node, Judge judge)
    : node_(node),
      board_(std::make_shared<transport::WarningBoard>()),
      checks_(std::make_shared<Checks>(node, *board_, judge)) {
  checks_->schedule();
}

void WarningWatch::set_definitions_fault(std::string fault) {
  checks_->set_definitions_fault(std::move(fault));
}

NodeWarnings WarningWatch::own() const {
  NodeWarnings all = board_->warnings();
  std::erase_if(all,
                [&](const NodeWarning& one) { return one.node != node_.settings().node_name; });
  return all;
}

/// Differences are left out, because the asking node finds them in the settings.
json::object WarningWatch::report() const {
  json::object settings;
  for (const auto& [key, value] : shared_settings(node_.config(), node_.local_state().cluster_id))
    settings[key] = value;
  json::array warnings;
  for (const NodeWarning& one : own())
    if (one.kind != "setting_differs")
      warnings.push_back(json::object{{"kind", one.kind}, {"text", one.text}});
  return {{"settings", std::move(settings)}, {"warnings", std::move(warnings)}};
}

}  // namespace warren::server
