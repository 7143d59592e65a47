#include "node/runtime/role_hooks.h"

#include <fmt/format.h>
#include <sys/wait.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstring>
#include <utility>

#include "node/runtime/shell_command.h"

namespace warren::server {

namespace {

constexpr std::chrono::milliseconds kLook{50};

}  // namespace

std::optional<bool> RoleTurns::begin() {
  if (running_ || wanted_ == told_) return std::nullopt;
  told_ = wanted_;
  running_ = true;
  return told_;
}

RoleHooks::RoleHooks(Loop& loop, Logger& log, RoleHookOptions options)
    : loop_(loop), log_(log), options_(std::move(options)), timer_(loop.io()) {}

void RoleHooks::role(bool leads, const std::map<std::string, std::string>& environment) {
  if (options_.elected.empty() && options_.lost.empty()) return;
  turns_.role(leads);
  environment_ = environment;
  begin(environment_);
}

void RoleHooks::begin(const std::map<std::string, std::string>& environment) {
  while (const auto elected = turns_.begin()) {
    what_ = *elected ? "warren.on_leader_elected" : "warren.on_leader_lost";
    const std::string& line = *elected ? options_.elected : options_.lost;
    const int failed = line.empty() ? 0 : spawn_shell({line, environment, is_secret_variable}, child_);
    if (!line.empty() && failed == 0) {
      log_.info(LogArea::cluster, "{}: started (process {}): {}", what_, child_, line);
      until_ = loop_.steady_ms() + options_.longest_ms;
      return look();
    }
    if (failed != 0) log_.error(LogArea::cluster, "{}: cannot start the command: {}", what_, std::strerror(failed));
    turns_.ended();
  }
}

void RoleHooks::look() {
  timer_.expires_after(kLook);
  timer_.async_wait([this](boost::system::error_code ec) {
    if (ec) return;
    loop_.refresh();
    int status = 0;
    const pid_t ended = waitpid(child_, &status, WNOHANG);
    if (ended == child_ && WIFEXITED(status))
      return over(fmt::format("exit code {}", WEXITSTATUS(status)), WEXITSTATUS(status) == 0);
    if (ended == child_) return over(fmt::format("ended by signal {}", WTERMSIG(status)));
    if (ended < 0 && errno != EINTR) return over(std::strerror(errno));
    if (loop_.steady_ms() >= until_) {
      kill(-child_, SIGKILL);
      waitpid(child_, &status, 0);  // killed: it is there at once
      return over(fmt::format("was killed after {} ms (warren.hook_timeout)", options_.longest_ms));
    }
    look();
  });
}

void RoleHooks::over(const std::string& how, bool good) {
  if (good) log_.debug(LogArea::cluster, "{}: {}", what_, how);
  else log_.warning(LogArea::cluster, "{}: {}", what_, how);
  child_ = 0;
  turns_.ended();
  begin(environment_);
}

}  // namespace warren::server
