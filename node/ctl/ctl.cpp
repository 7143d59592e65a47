#include "node/ctl/ctl.h"

#include <termios.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <iostream>
#include <set>
#include <thread>

#include "cluster/transport/sockets/node_registry.h"
#include "cluster/transport/sockets/encryption.h"
#include "node/config/node_env.h"
#include "node/config/salvage_setting.h"
#include "node/ctl/invocation/context.h"
#include "node/ctl/output/terminal.h"

namespace warren::ctl {
namespace {

std::string host_name() {
  char name[256] = "localhost";
  ::gethostname(name, sizeof name - 1);
  return name;
}

/// The full name of this host. It is looked up only if the running nodes do not show it.
std::string long_name() {
  static const std::string name = [] {
    const config::HostInfo host = config::host_info(config::process_environment());
    std::set<std::string> shown;
    for (const auto& entry : transport::list_nodes(transport::registry_directories()))
      if (host_of(entry.name).starts_with(host.short_name + ".")) shown.insert(host_of(entry.name));
    return shown.size() == 1 ? *shown.begin() : host.full_name();
  }();
  return name;
}

Result<config::NodeEnv> node_settings(std::string_view node = {}) {
  const config::EnvView variables = config::process_environment();
  config::HostInfo host = config::host_info(variables);
  host.full_name = long_name;
  return config::resolve_node_env(variables, config::os_files(), host, node);
}

std::string read_line(const std::string& prompt) {
  const bool terminal = ::isatty(STDIN_FILENO) == 1;
  termios before{};
  if (terminal && ::tcgetattr(STDIN_FILENO, &before) == 0) {
    termios silent = before;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &silent);
    std::cout << prompt << std::flush;
  }
  std::string line;
  std::getline(std::cin, line);
  if (terminal) {
    ::tcsetattr(STDIN_FILENO, TCSAFLUSH, &before);
    std::cout << "\n";
  }
  if (!line.empty() && line.back() == '\r') line.pop_back();
  if (line.starts_with("\xEF\xBB\xBF")) line.erase(0, 3);  // a file's byte order mark
  return line;
}

std::optional<std::string> environment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

void use_encryption(Surroundings& world, const std::function<std::string(const std::string&)>& value_of) {
  if (const auto configured = transport::configure_encryption(value_of); !configured)
    world.err << "Warning: " << configured.error().text << "\n";
}

/// Variables, rabbitmq-env.conf and the files that follow from them, as the node itself finds them.
/// A bad setting must not keep the tools from running: it is said, and the variables alone are
/// used.
void use_settings(Surroundings& world) {
  world.env = environment;
  world.cookie_files = transport::CookieSearch::from_environment().files;
  auto settings = node_settings();
  if (!settings) {
    world.err << "Warning: " << settings.error().text << "\n";
    return use_encryption(world, config::salvage_setting);
  }
  world.cookie_files = {settings->cookie_file};
  world.plugins_file = settings->enabled_plugins_file;
  world.env = [variables = config::process_environment(), node = std::move(*settings)](
                  const std::string& name) { return config::look_up(variables, node, name); };
  use_encryption(world, [&](const std::string& name) { return world.env(name).value_or(""); });
}

bool wants_long_names(const Surroundings& world, const std::vector<std::string>& args) {
  for (const std::string& arg : args) {
    if (arg == "-l" || arg == "--longnames") return true;
  }
  return world.env("RABBITMQ_USE_LONGNAME").value_or("") == "true";
}

}  // namespace

int ctl_main(int argc, char** argv) {
  const std::vector<std::string> args(argv + (argc > 0 ? 1 : 0), argv + argc);
  const std::string host = host_name();
  const auto target_of = [](int fd) {
    return ::isatty(fd) == 1 ? TerminalBuffer::Target::terminal : TerminalBuffer::Target::pipe;
  };
  TerminalBuffer shown(*std::cout.rdbuf(), target_of(STDOUT_FILENO));
  TerminalBuffer told(*std::cerr.rdbuf(), target_of(STDERR_FILENO));
  std::ostream out(&shown), err(&told);
  err.setf(std::ios::unitbuf);
  Surroundings world{.out = out, .err = err, .in = std::cin};
  world.out_is_tty = ::isatty(STDOUT_FILENO) == 1;
  world.in_is_tty = ::isatty(STDIN_FILENO) == 1;
  world.short_host = host.substr(0, host.find('.'));
  use_settings(world);
  world.long_host = [host, completes = wants_long_names(world, args) && host == world.short_host] {
    return completes ? long_name() : host;
  };
  world.registry = transport::registry_directories();
  world.data_dir = [](const std::string& node) {
    const auto settings = node_settings(node);
    return settings ? settings->data_dir : std::string();
  };
  world.read_password = read_line;
  world.sleep_ms = [](long ms) { std::this_thread::sleep_for(std::chrono::milliseconds(ms)); };
  int code = kExitSoftware;
  try {
    code = run(world, scope_of(argc > 0 ? argv[0] : ""), args);
  } catch (const std::exception& error) {
    std::cerr << "Error:\nthis tool failed: " << error.what() << "\n";
  }
  out.flush();
  return code;
}

}  // namespace warren::ctl
