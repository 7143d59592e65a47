// Control methods about the process's threads, from /proc/self/task (proc(5)).

#include "node/control/admin.h"
#include "node/control/admin_values.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

namespace warren::server {

namespace {

namespace json = boost::json;

struct Thread {
  std::string name;
  char state{'?'};
  std::uint64_t user{0}, system{0};  ///< clock ticks so far
};
using Threads = std::map<int, Thread>;

Threads look() {
  Threads out;
  std::error_code ec;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/task", ec)) {
    std::ifstream file(entry.path() / "stat");
    std::string line;
    std::getline(file, line);
    const std::size_t open = line.find('('), close = line.rfind(')');  // a name may hold both
    if (open == std::string::npos || close == std::string::npos) continue;
    Thread thread;
    thread.name = line.substr(open + 1, close - open - 1);
    std::istringstream rest(line.substr(close + 1));
    std::string skipped;
    rest >> thread.state;
    for (int field = 4; field < 14; ++field) rest >> skipped;
    rest >> thread.user >> thread.system;
    out[std::stoi(entry.path().filename())] = thread;
  }
  return out;
}

void thread_stats(AdminCall& call) {
  const std::int64_t seconds = call.number("sample_interval", 5);
  if (seconds < 1 || seconds > 3600) return call.sink->fail(Errc::invalid_argument, "--sample-interval must be between 1 and 3600 seconds");
  later(call.node, call.sink, seconds * 1000, [before = look(), sink = call.sink, seconds] {
    const double ticks = static_cast<double>(sysconf(_SC_CLK_TCK) * seconds) / 100;
    std::vector<std::string> lines{"          Thread     user   system    sleep"};
    for (const auto& [id, now] : look()) {
      const auto found = before.find(id);
      const bool same = found != before.end() && found->second.user <= now.user && found->second.system <= now.system;
      const Thread old = same ? found->second : Thread{};  // an id may be used again
      const double user = static_cast<double>(now.user - old.user) / ticks;
      const double system = static_cast<double>(now.system - old.system) / ticks;
      lines.push_back(fmt::format("{:>16} {:7.2f}% {:7.2f}% {:7.2f}%", now.name, user, system,
                                  std::max(0.0, 100 - user - system)));
    }
    sink->done(json::object{{"lines", strings_json(lines)}});
  });
}

/// A thread that waits for its disc or the kernel at each look is suspicious. That the answer comes at all says
/// that the broker's own thread moves.
struct Stuck : std::enable_shared_from_this<Stuck> {
  static constexpr int kLooks = 10;
  static constexpr Millis kBetweenMs = 500;

  Node& node;
  std::shared_ptr<transport::CallSink> sink;
  Threads first = look();
  std::map<int, int> waited;
  int looks{0};

  explicit Stuck(AdminCall& call) : node(call.node), sink(call.sink) {}

  void next() {
    for (const auto& [id, thread] : look()) waited[id] += thread.state == 'D' ? 1 : 0;
    if (++looks < kLooks) return later(node, sink, kBetweenMs, [self = shared_from_this()] { self->next(); });
    std::vector<std::string> found;
    for (const auto& [id, times] : waited)
      if (times == kLooks)
        found.push_back(fmt::format("{} (thread {}) was waiting for the disc or the kernel in each of {} samples",
                                    first[id].name, id, kLooks));
    std::vector<std::string> lines{fmt::format("There are {} threads.", first.size()),
                                   fmt::format("Found {} suspicious threads.", found.size())};
    lines.insert(lines.end(), found.begin(), found.end());
    sink->done(json::object{{"lines", strings_json(lines)}});
  }
};

void maybe_stuck(AdminCall& call) { std::make_shared<Stuck>(call)->next(); }

void command_line(AdminCall& call) {
  std::ifstream file("/proc/self/cmdline");
  std::vector<std::string> lines;
  for (std::string word; std::getline(file, word, '\0');) lines.push_back(word);
  call.sink->done(json::object{{"lines", strings_json(lines)}});
}

}  // namespace

void add_thread_methods(AdminTable& table) {
  table["runtime_thread_stats"] = reading(Needs::nothing, thread_stats);
  table["maybe_stuck"] = reading(Needs::nothing, maybe_stuck);
  table["command_line_arguments"] = reading(Needs::nothing, command_line);
}

}  // namespace warren::server
