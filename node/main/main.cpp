// A node when called as rabbitmq-server (or `warren server`); by the tools' names it hands over to their program, which
// lies beside it. The composition root.

#include "base/memory/code_pages.h"
#include "node/config/config.h"
#include "node/http/management.h"
#include "node/http/tool_methods.h"
#include "node/main/allocator.h"
#include "node/config/logging/log_outputs.h"
#include "node/control/admin.h"
#include "node/control/definitions/definitions_follower.h"
#include "node/control/verdict/conditions.h"
#include "node/offline/store_tool.h"
#include "node/queues/queue/faults/fault_boundary.h"
#include "node/runtime/check/start_check.h"
#include "node/runtime/crash/signal_stack.h"
#include "node/runtime/data_owner.h"
#include "node/runtime/node.h"
#include "node/runtime/warning_watch.h"
#include "node/migration/service/migration_service.h"
#include "node/standby/service/standby_service.h"
#include "node/stats/copy_survey.h"

#ifdef WARREN_WITH_PERF
#include "node/perf/perf.h"
#endif

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace {

constexpr std::string_view kUsage =
    "usage: rabbitmq-server [-detached | --check] [-n NODE] [--set key=value ...]\n"
    "       warren server|ctl|perf|store ...\n";

/// As a daemon: no terminal, own session, output to nowhere. The parent returns at once.
bool detach() {
  const pid_t child = fork();
  if (child < 0) return false;
  if (child > 0) _exit(0);
  warren::restart_allocator_thread();
  setsid();
  const int null = open("/dev/null", O_RDWR);
  if (null >= 0)
    for (int fd = 0; fd < 3; ++fd) dup2(null, fd);
  return true;
}

int server_main(const std::vector<std::string>& args) {
  warren::prepare_allocator();
  warren::release_code_pages();
  bool detached = false, only_checks = false;
  std::string node;
  std::vector<warren::config::Override> overrides;
  for (std::size_t i = 0; i < args.size(); ++i) {
    const std::string& arg = args[i];
    if (arg == "-detached" || arg == "--detached") {
      detached = true;
    } else if (arg == "--check") {
      only_checks = true;
    } else if ((arg == "-n" || arg == "--node") && i + 1 < args.size()) {
      node = args[++i];
    } else if (arg == "--set" && i + 1 < args.size() && args[i + 1].find('=') != std::string::npos) {
      const std::string& pair = args[++i];
      const auto at = pair.find('=');
      overrides.emplace_back(pair.substr(0, at), pair.substr(at + 1));
    } else if (arg == "-h" || arg == "--help") {
      std::fputs(kUsage.data(), stdout);
      return 0;
    } else {
      std::fprintf(stderr, "Error: unknown argument '%s'\n%s", arg.c_str(), kUsage.data());
      return 64;
    }
  }
  // Every connection is a descriptor: take all that the system allows.
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
  }
  if (auto as_owner = warren::server::act_as_owner(node); !as_owner) {
    std::fprintf(stderr, "\nBOOT FAILED\n===========\nError: %s\n\n", as_owner.error().text.c_str());
    return 77;
  }
  if (only_checks) return warren::server::check_start(overrides, node);
  warren::server::make_files_private();
  auto config = warren::config::load_this_config(overrides, node);
  if (!config) {
    std::fprintf(stderr, "\nBOOT FAILED\n===========\nError: %s\n\n", config.error().text.c_str());
    return 78;
  }
  const std::string log_warning = warren::config::ensure_log_output(*config, warren::config::this_log_host(detached));
  if (!log_warning.empty()) std::fprintf(stderr, "Warning: %s\n", log_warning.c_str());
  if (detached && !detach()) {
    std::perror("Error: cannot detach");
    return 71;
  }
  const auto confirm_role = [](warren::server::Node& starting, std::function<void()> done) {
    starting.standby->confirm_role(std::move(done));
  };
  warren::server::Node running(std::move(*config), warren::http::handle_control_call, confirm_role);
  warren::http::Management management(running);
  running.on_plugins([&management](const auto& plugins) { return management.apply(plugins); });
  running.estimate_queue = warren::server::estimate_queue;
  running.warnings = std::make_unique<warren::server::WarningWatch>(running, warren::server::warnings_of_node);
  running.standby = std::make_shared<warren::server::StandbyService>(running);
  running.migration = std::make_shared<warren::server::MigrationService>(running);
  const warren::server::DefinitionsFollower follower(running);
  const int exit_code = running.run();
  running.migration.reset();
  running.standby.reset();  // before the node's loop
  return exit_code;
}

int run_tools(char** argv) {
  std::error_code error;
  const std::string program = std::filesystem::read_symlink("/proc/self/exe", error).replace_filename("warren-ctl");
  execv(program.c_str(), argv);
  std::fprintf(stderr, "Error: %s: %s\n", program.c_str(), std::strerror(errno));
  return 69;
}

}  // namespace

#ifndef WARREN_SANITIZED
/// Takes the place of the C library's function, also for the threads of other libraries.
extern "C" int pthread_create(pthread_t* thread, const pthread_attr_t* attributes, void* (*run)(void*), void* argument) noexcept {
  return warren::server::create_thread_with_signal_stack(thread, attributes, run, argument);
}
#endif

int main(int argc, char** argv) {
  std::string_view name = argc > 0 ? argv[0] : "warren";
  if (const auto slash = name.rfind('/'); slash != std::string_view::npos) name.remove_prefix(slash + 1);
  std::vector<std::string> args(argv + std::min(argc, 1), argv + argc);
  const warren::broker::FaultConfinement confinement;
  if (name == "rabbitmq-server") return server_main(args);
  if (name == "warren") {
    const std::string word = args.empty() ? "" : args.front();
    if (word == "server") return server_main({args.begin() + 1, args.end()});
    if (word == "store") return warren::server::store_tool_main({args.begin() + 1, args.end()});
#ifdef WARREN_WITH_PERF
    if (word == "perf") return warren::perf::perf_main(argc - 1, argv + 1);
#endif
    if (word != "ctl") {
      std::fputs(kUsage.data(), word == "--help" || word == "-h" ? stdout : stderr);
      return word == "--help" || word == "-h" ? 0 : 64;
    }
    // `warren ctl list_queues` is rabbitmqctl list_queues.
    static char rabbitmqctl[] = "rabbitmqctl";
    argv[1] = rabbitmqctl;
    ++argv;
  }
  return run_tools(argv);
}
