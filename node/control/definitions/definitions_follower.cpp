#include "node/control/definitions/definitions_follower.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/broker/reconciliation/definitions_plan.h"
#include "node/broker/routing/stable_hash.h"
#include "node/config/formats/definition_files.h"
#include "node/control/definitions/admin_definitions.h"
#include "node/runtime/warning_watch.h"

namespace warren::server {

namespace json = boost::json;

namespace {

/// Receives the answer of a call that the node makes by itself.
class FollowerSink final : public transport::CallSink {
 public:
  using Done = std::function<void(const Result<json::value>&)>;
  FollowerSink(std::string path, Done done) : path_(std::move(path)), done_(std::move(done)) {}

  bool row(const json::object& /*row*/) override { return true; }
  void done(const json::value& result) override { end(result); }
  bool closed() const override { return !done_; }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }
  Actor caller() const override { return {kInternalUser, "", "file", path_}; }

 private:
  void on_failure(const Error& error) override { end(error); }
  void end(const Result<json::value>& answer) {
    if (done_) std::exchange(done_, nullptr)(answer);
  }

  const std::string path_;
  Done done_;
  transport::PeerIdentity peer_;
};

json::object follower_arguments(const config::Config& config) {
  json::array vhosts;
  for (const auto& [key, entry] : config.get_all("definitions.follow.vhosts.$num"))
    vhosts.emplace_back(std::get<std::string>(entry.value));
  return {{"prune", config.get_bool("definitions.follow.prune")},
          {"all_vhosts", config.get_bool("definitions.follow.all_vhosts")},
          {"vhosts", std::move(vhosts)},
          {"limit", 0}};
}

/// One version of the followed files.
struct FollowedFiles {
  config::FilesVersion version;
  std::shared_ptr<std::vector<broker::DefinitionsDocument>> documents;
  std::string digest;
};

/// Gives nothing if the files are no longer at `version`, because they may then be half written.
std::optional<Result<FollowedFiles>> read_followed_files(const std::string& path,
                                                         const config::FilesVersion& version,
                                                         std::size_t most) {
  auto files = config::read_definition_files(path, most);
  if (config::version_of_definition_files(path) != version) return std::nullopt;
  if (!files) return Result<FollowedFiles>(files.error());
  auto documents = std::make_shared<std::vector<broker::DefinitionsDocument>>();
  std::uint64_t digest = 0;
  for (config::DefinitionFile& file : *files) {
    digest = broker::routing::stable_hash(file.text, digest);
    documents->push_back({std::move(file.path), std::move(file.text)});
  }
  return FollowedFiles{version, std::move(documents), fmt::format("{:016x}", digest)};
}

}  // namespace

class DefinitionsFollower::Watch : public std::enable_shared_from_this<Watch> {
 public:
  Watch(Node& node, std::string path)
      : node_(node),
        path_(std::move(path)),
        arguments_(follower_arguments(node.config())),
        record_name_(fmt::format("warren_state_followed_{:016x}",
                                 broker::routing::stable_hash(json_text(arguments_.at("vhosts"))))),
        reader_(
            [&loop = node.loop()](std::function<void()> done) { loop.defer(std::move(done)); }) {}

  void schedule() {
    node_.loop().after(kLookMs, [weak = weak_from_this()] {
      if (const auto watch = weak.lock()) watch->tick();
    });
  }

 private:
  static constexpr Millis kLookMs = 1'000, kRetryMaxMs = 15'000;
  /// A file may be absent for a while during a checkout or a copy.
  static constexpr Millis kRemovalWaitMs = 30'000;

  /// The progress under one run of the app.
  struct Round {
    std::weak_ptr<const void> app;
    bool is_busy{false};
    std::optional<config::FilesVersion> first, seen, applied;
    Millis retry_at{0}, removals_at{0};
    bool may_remove{false};    ///< the last look has found `seen` unchanged for long enough
    bool has_deferred{false};  ///< `seen` is applied, apart from its removals
    int failures{0};
  };

  /// Wraps a callback, so that it runs only within the round in which it was made.
  template <class Then>
  auto in_round(Then then) {
    return [this, round = std::weak_ptr(round_), then = std::move(then)](const auto&... results) {
      if (const auto alive = round.lock(); alive && !alive->app.expired() && node_.app() != nullptr)
        then(results...);
      else if (alive)
        alive->is_busy = false;
    };
  }

  void tick() {
    schedule();
    const App* app = node_.app_stops() ? nullptr : node_.app();
    if (app == nullptr || app->broker().catalogue().cluster().site.passive()) {
      round_.reset();
      return node_.warnings->set_definitions_fault({});
    }
    if (!round_ || round_->app.expired()) {
      round_ = std::make_shared<Round>();
      round_->app = app->life();
    }
    if (std::exchange(round_->is_busy, true)) return;
    reader_.run([path = path_, then = in_round([this](const auto& version) { look_at(version); })] {
      return [then, version = config::version_of_definition_files(path)] { then(version); };
    });
  }

  /// A version counts once it has been seen twice, because a program may still be writing it.
  void look_at(const config::FilesVersion& version) {
    if (!round_->first) round_->first = version;
    if (std::exchange(round_->seen, version) != version) {
      round_->failures = 0;
      round_->retry_at = 0;
      round_->removals_at = node_.loop().steady_ms() + kRemovalWaitMs;
      round_->has_deferred = false;
      round_->applied.reset();
      round_->is_busy = false;
    } else if (round_->applied == version || node_.loop().steady_ms() < round_->retry_at) {
      round_->is_busy = false;
    } else {
      round_->may_remove = node_.loop().steady_ms() >= round_->removals_at;
      const std::size_t most = broker::documents_bytes_max(node_.app()->broker().memory().budget());
      reader_.run([path = path_, version, most,
                   then = in_round([this](const auto& files) { take(files); })] {
        return [then, files = read_followed_files(path, version, most)] { then(files); };
      });
    }
  }

  void take(const std::optional<Result<FollowedFiles>>& files) {
    if (!files) {
      round_->is_busy = false;
    } else if (!*files) {
      fail(files->error());
    } else {
      node_.app()->broker().env().catch_up(in_round([this, read = **files](bool is_current) {
        is_current ? apply(read)
                   : fail(make_error(Errc::unavailable, "the node reaches no majority"));
      }));
    }
  }

  json::value applied_record() const {
    const auto* record = find_global_parameter(node_.app()->broker().catalogue(), record_name_);
    return record == nullptr ? json::value() : parsed_json(record->value);
  }

  /// A node that was down, or that has waited with its removals, must not undo the newer files that
  /// the others have applied meanwhile.
  void apply(const FollowedFiles& files) {
    const json::value record = applied_record();
    const bool is_recorded = text_in(record, "digest") == files.digest;
    if ((files.version == round_->first || round_->has_deferred) && !is_recorded &&
        files.version.changed_ms < integer_in(record, "changed_ms"))
      return fail(make_error(Errc::conflict,
                             "another node has applied newer ones; update this copy, or touch it"));
    const auto sink = std::make_shared<FollowerSink>(
        path_, in_round([this, files, is_recorded](const Result<json::value>& answer) {
          if (!answer) return fail(answer.error());
          note_outcome(*answer);
          is_recorded ? succeed(files) : write_record(files);
        }));
    json::object arguments = arguments_;
    arguments["defer_removals"] = !round_->may_remove;
    apply_definitions(AdminCall{node_, node_.app(), std::move(arguments), sink},
                      [documents = files.documents] { return std::move(*documents); });
  }

  void note_outcome(const json::value& answer) {
    const std::int64_t deferred = integer_in(answer, "deferred");
    round_->has_deferred = deferred != 0;
    if (const std::int64_t steps = integer_in(answer, "total") - deferred; steps != 0)
      node_.log().info(LogArea::general, "the definitions of {} are applied: changes={}", path_,
                       steps);
    if (round_->has_deferred)
      node_.log().info(LogArea::general,
                       "the prune waits until {} has been unchanged for {} seconds: removals={}",
                       path_, kRemovalWaitMs / 1000, deferred);
  }

  void write_record(const FollowedFiles& files) {
    const json::object value{{"digest", files.digest}, {"changed_ms", files.version.changed_ms}};
    node_.app()->broker().apply(metadata::PutParameter{{"", "", record_name_, json_text(value)}},
                                in_round([this, files](const Result<void>& result) {
                                  result ? succeed(files) : fail(result.error());
                                }));
    node_.loop().want_turn();
  }

  void succeed(const FollowedFiles& files) {
    if (round_->has_deferred)
      round_->retry_at = round_->removals_at;
    else
      round_->applied = files.version;
    round_->is_busy = false;
    node_.warnings->set_definitions_fault({});
  }

  /// An election, or another node that applies the same files, is no fault unless it lasts.
  void fail(const Error& error) {
    constexpr int kQuietFailures = 3;
    const int failures = ++round_->failures;
    round_->retry_at = node_.loop().steady_ms() + std::min(failures * kLookMs, kRetryMaxMs);
    round_->is_busy = false;
    const bool may_pass = error.code == Errc::unavailable || error.code == Errc::timeout;
    if (!may_pass || failures > kQuietFailures)
      node_.warnings->set_definitions_fault(fmt::format("{}: {}", path_, error.text));
  }

  Node& node_;
  const std::string path_;
  const json::object arguments_;
  /// The hidden parameter with the last applied version. Nodes with the same scope share it.
  const std::string record_name_;
  std::shared_ptr<Round> round_;
  /// A mounted folder may hang, so it is read on a thread that does nothing else.
  Background reader_;
};

DefinitionsFollower::DefinitionsFollower(Node& node) {
  std::string path = node.config().get_string("definitions.follow.path");
  if (path.empty()) return;
  watch_ = std::make_shared<Watch>(node, std::move(path));
  watch_->schedule();
}

}  // namespace warren::server
