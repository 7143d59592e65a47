#include "node/ctl/report/bundle.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <functional>
#include <ostream>
#include <sstream>
#include <utility>

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"
#include "cluster/membership/local_state.h"
#include "node/ctl/invocation/diagnostics.h"
#include "node/ctl/invocation/help.h"
#include "node/ctl/jobs/progress.h"
#include "node/ctl/output/secrets.h"
#include "node/ctl/report/report.h"
#include "node/ctl/report/text_archive.h"
#include "node/ctl/runners/child_program.h"
#include "node/ctl/runners/verdict.h"

namespace warren::ctl {
namespace {

constexpr Millis kBundleConnectMs = 5'000;
constexpr double kBundleCallSeconds = 30;
/// The node has its own, lower limits.
constexpr std::int64_t kAllBundleRows = 1'000'000;

/// Keeps what the tool prints while it exists.
class CapturedOutput {
 public:
  explicit CapturedOutput(Surroundings& world)
      : world_(world),
        out_(world.out.rdbuf(&text_)),
        err_(world.err.rdbuf(&text_)),
        was_tty_(std::exchange(world.out_is_tty, false)) {}
  ~CapturedOutput() {
    world_.out.rdbuf(out_);
    world_.err.rdbuf(err_);
    world_.out_is_tty = was_tty_;
  }
  CapturedOutput(const CapturedOutput&) = delete;
  CapturedOutput& operator=(const CapturedOutput&) = delete;

  std::string text() const { return text_.str(); }

 private:
  Surroundings& world_;
  std::stringbuf text_;
  std::streambuf* out_;
  std::streambuf* err_;
  bool was_tty_;
};

/// The parts of the bundle that one running node gives. Each is the text of a file.
class NodeParts {
 public:
  NodeParts(Context& context, const Invocation& invocation)
      : context_(context), invocation_(invocation) {}

  Result<json::value> call(const std::string& method, const json::object& args = {},
                           const transport::ControlClient::OnRow& on_row = {}) {
    if (is_silent_) return make_error(Errc::timeout, "the node has stopped answering");
    auto answer = context_.client->call(method, args, on_row, timeout_of(invocation_));
    is_silent_ = !answer && answer.error().code == Errc::timeout;
    return answer;
  }
  bool is_silent() const { return is_silent_; }

  Result<std::string> log() {
    const auto tail = call("log_tail", {{"number", kAllBundleRows}});
    if (!tail) return tail.error();
    std::string text;
    for (const std::string& line : texts_in(*tail, "lines")) text += line + "\n";
    if (text.empty()) return make_error(Errc::not_found, "the node has no log file");
    return text;
  }

  Result<std::string> settings() {
    const auto answer = call("environment");
    if (!answer) return answer.error();
    std::string text;
    for (const json::value& setting : array_in(*answer, "settings"))
      text += fmt::format("{} = {}   # {}\n", text_in(setting, "key"),
                          one_line(text_in(setting, "value")), text_in(setting, "source"));
    return text;
  }

  Result<std::string> timeline() {
    std::string text;
    const auto listed = call("list_events", {{"limit", kAllBundleRows}}, [&](json::value event) {
      hide_secrets(event);
      text += (text.empty() ? "" : ",\n") + json_text(event);
    });
    if (!listed) return listed.error();
    return "[" + text + "]";
  }

  Result<std::string> metrics() {
    std::string text;
    const auto listed =
        call("node_metrics", {}, [&](const json::object& row) { text += text_in(row, "text"); });
    if (!listed) return listed.error();
    return text;
  }

  Result<std::string> verdict() {
    const auto answer = call("verdict");
    if (!answer) return answer.error();
    return verdict_text(*answer);
  }

 private:
  Context& context_;
  const Invocation& invocation_;
  bool is_silent_{false};
};

/// Visits the asked node, and then every member that a visited node knows.
class BundleGathering {
 public:
  BundleGathering(Surroundings& world, const Invocation& invocation, TextArchive& archive)
      : world_(world), invocation_(invocation), archive_(archive), progress_(world, invocation) {
    Globals& globals = invocation_.globals;
    if (timeout_of(invocation) == 0 && !globals.timeout_infinite)
      globals.timeout_s = kBundleCallSeconds;
    globals.quiet = globals.silent = false;
    globals.formatter.clear();
    add_node(full_node_name(world, globals, globals.node));
  }

  void run() {
    // NOLINTNEXTLINE(modernize-loop-convert): a visit adds nodes.
    for (std::size_t at = 0; at < nodes_.size(); ++at) visit(std::string(nodes_[at]));
    if (!has_objects_) gaps_.emplace_back("objects.txt: no running broker has listed all objects");
    std::string summary = fmt::format("Made by the tools of version {}.\n", version_text());
    for (const std::string& node : nodes_) summary += "Node: " + node + "\n";
    for (const std::string& gap : gaps_) summary += "Missing: " + gap + "\n";
    archive_.add("summary.txt", summary);
  }

  bool is_empty() const { return is_empty_; }
  const std::vector<std::string>& nodes() const { return nodes_; }
  const std::vector<std::string>& gaps() const { return gaps_; }

 private:
  void add_node(const std::string& node) {
    if (std::ranges::none_of(nodes_, [&](const auto& known) { return same_node(known, node); }))
      nodes_.push_back(node);
  }

  void add_part(std::string node, std::string_view file, const Result<std::string>& text) {
    std::ranges::replace(node, '/', '_');
    const std::string name = fmt::format("nodes/{}/{}", node, file);
    if (!text) return gaps_.push_back(name + ": " + without_secrets(text.error().text));
    archive_.add(name, *text);
    is_empty_ = false;
  }

  void visit(const std::string& node) {
    progress_.note("Gathering from node " + node + " ...");
    invocation_.globals.node = node;
    Context context{world_, nullptr, node, true};
    if (const auto reached = try_connect(context, invocation_, kBundleConnectMs); !reached) {
      gaps_.push_back(fmt::format("node {} does not answer: {}", node, reached.error().text));
      if (reached.error().code != Errc::unauthenticated && on_this_host(world_, host_of(node)))
        read_stopped_node(node);
      return;
    }
    NodeParts parts(context, invocation_);
    const auto answer = parts.call("cluster_probe");
    const json::value view = answer ? *answer : json::value();
    for (const json::value& member : array_in(view, "members")) add_node(text_in(member, "name"));
    add_part(node, "log.txt", parts.log());
    add_part(node, "settings.txt", parts.settings());
    add_part(node, "timeline.json", parts.timeline());
    add_part(node, "metrics.txt", parts.metrics());
    add_part(node, "verdict.txt", parts.verdict());
    if (parts.is_silent()) return;
    {
      const CapturedOutput output(world_);
      if (report_node(context, invocation_) != kExitOk)
        gaps_.push_back(fmt::format("a part of the report of node {}", node));
      add_part(node, "report.txt", output.text());
    }
    if (has_objects_ || !flag_in(view, "app_running")) return;
    const CapturedOutput output(world_);
    has_objects_ = report_objects(context, invocation_) == kExitOk;
    archive_.add("objects.txt", output.text());
  }

  /// The files of a node of this host still have its log and the names of the other members.
  void read_stopped_node(const std::string& node) {
    if (!world_.data_dir) return;
    if (const auto state = membership::StateFile(world_.data_dir(node)).read(); state && *state)
      for (const auto& member : (*state)->members) add_node(member.name);
    const auto program = ChildProgram::start_store({"log", node});
    if (!program) return add_part(node, "log.txt", program.error());
    std::string text;
    std::array<char, 64 << 10> block{};
    while (const std::size_t size = (*program)->read(block)) text.append(block.data(), size);
    if (!text.empty()) add_part(node, "log.txt", text);
  }

  Surroundings& world_;
  Invocation invocation_;
  TextArchive& archive_;
  Progress progress_;
  std::vector<std::string> nodes_, gaps_;
  bool has_objects_{false}, is_empty_{true};
};

void print_bundle_result(Context& context, const Invocation& invocation, const std::string& path,
                         const BundleGathering& gathering) {
  const json::object result{{"file", path},
                            {"nodes", json::value_from(gathering.nodes())},
                            {"missing", json::value_from(gathering.gaps())}};
  if (path != "-" && print_json_success(context, invocation, result)) return;
  for (const std::string& gap : gathering.gaps())
    context.world.err << "Warning: missing from the bundle: " << one_line(gap) << "\n";
  if (path != "-" && !invocation.globals.quiet && !invocation.globals.silent)
    context.world.out << fmt::format("Wrote the bundle of {} to {} (a tar archive).\n",
                                     count_text(gathering.nodes().size(), "node"), path);
}

}  // namespace

int write_bundle(Context& context, const Invocation& invocation) {
  const std::string path = invocation.text("bundle");
  if (path.empty()) return bad_argument(context, invocation, "the name of the file is empty");
  context.node = full_node_name(context.world, invocation.globals, invocation.globals.node);
  const auto file = backup::OutputFile::open(path);
  if (!file) return print_error(context, invocation, file.error());
  // A closed pipe and a limit on the size of files are reported as errors of a write.
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGXFSZ, SIG_IGN);
  TextArchive archive(std::filesystem::path(path).parent_path(), "warren-report");
  BundleGathering gathering(context.world, invocation, archive);
  gathering.run();
  if (gathering.is_empty())
    if (const int failed = connect(context, invocation); failed != kExitOk) return failed;
  if (const auto packed = archive.pack(**file, !path.ends_with(".tar")); !packed)
    return print_error(context, invocation, packed.error());
  print_bundle_result(context, invocation, path, gathering);
  return kExitOk;
}

}  // namespace warren::ctl
