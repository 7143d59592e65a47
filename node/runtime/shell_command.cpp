#include "node/runtime/shell_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "base/plumbing/strings.h"
#include "base/text.h"

namespace warren::server {
namespace {

constexpr std::size_t kShellOutputMax = 256 << 10;

/// Collects what a child writes to one of its descriptors.
class ChildOutput {
 public:
  ChildOutput() {
    if (::pipe2(ends_.data(), O_CLOEXEC) == 0) ::fcntl(ends_[0], F_SETFL, O_NONBLOCK);
  }
  ~ChildOutput() {
    for (const int end : ends_)
      if (end >= 0) ::close(end);
  }
  ChildOutput(const ChildOutput&) = delete;
  ChildOutput& operator=(const ChildOutput&) = delete;

  int reading_end() const { return ends_[0]; }
  int writing_end() const { return ends_[1]; }
  bool is_too_long() const { return text_.size() > kShellOutputMax; }
  const std::string& text() const { return text_; }

  void read_available() {
    std::array<char, 4096> piece{};
    while (!is_too_long()) {
      const ssize_t count = ::read(ends_[0], piece.data(), piece.size());
      if (count <= 0) return;
      text_.append(piece.data(), static_cast<std::size_t>(count));
    }
  }

 private:
  std::array<int, 2> ends_{-1, -1};
  std::string text_;
};

std::string last_line_of(std::string_view text) {
  constexpr std::size_t kShownBytes = 300;
  text = text.substr(0, text.find_last_not_of(" \r\n") + 1);
  return printable(text.substr(text.rfind('\n') + 1).substr(0, kShownBytes));
}

/// Returns the reason if the child has to be killed. It is left to be collected in either case, so
/// that no other process can get the number of its group.
std::optional<std::string> await_child(pid_t child, ChildOutput& output, ChildOutput& errors,
                                       Millis limit_ms) {
  constexpr int kPauseMs = 10;
  const auto end = std::chrono::steady_clock::now() + std::chrono::milliseconds(limit_ms);
  for (;;) {
    siginfo_t ended{};
    const bool is_known =
        ::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOHANG | WNOWAIT) == 0;
    output.read_available();
    errors.read_available();
    if (output.is_too_long() || errors.is_too_long())
      return fmt::format("has printed more than {} bytes", kShellOutputMax);
    if (!is_known || ended.si_pid != 0) return std::nullopt;
    if (std::chrono::steady_clock::now() >= end)
      return fmt::format("has not ended within {} ms", limit_ms);
    std::array<pollfd, 2> pipes{
        {{output.reading_end(), POLLIN, 0}, {errors.reading_end(), POLLIN, 0}}};
    ::poll(pipes.data(), pipes.size(), kPauseMs);
  }
}

}  // namespace

bool is_secret_variable(std::string_view variable) {
  const std::string name = to_upper(variable.substr(0, variable.find('=')));
  constexpr std::string_view kSigns[] = {"PASS",       "SECRET",  "COOKIE",     "TOKEN",
                                         "CREDENTIAL", "API_KEY", "ACCESS_KEY", "PRIVATE_KEY"};
  return std::ranges::any_of(
      kSigns, [&](std::string_view sign) { return name.find(sign) != std::string::npos; });
}

/// The child gets no other descriptor, because a client's socket would stay open in it.
int spawn_shell(const ShellCommand& command, pid_t& child, int output, int errors) {
  posix_spawn_file_actions_t files;
  posix_spawnattr_t attributes;
  posix_spawn_file_actions_init(&files);
  posix_spawnattr_init(&attributes);
  posix_spawn_file_actions_addopen(&files, 0, "/dev/null", O_RDONLY, 0);
  for (const auto& [number, source] : {std::pair{1, output}, {2, errors}})
    source < 0 ? posix_spawn_file_actions_addopen(&files, number, "/dev/null", O_WRONLY, 0)
               : posix_spawn_file_actions_adddup2(&files, source, number);
  posix_spawn_file_actions_addclosefrom_np(&files, 3);
  sigset_t none;
  sigemptyset(&none);
  posix_spawnattr_setsigmask(&attributes, &none);
  sigset_t usual;
  sigemptyset(&usual);
  sigaddset(&usual, SIGPIPE);  // The node ignores it.
  posix_spawnattr_setsigdefault(&attributes, &usual);
  posix_spawnattr_setpgroup(&attributes, 0);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP);
  std::vector<std::string> added;
  added.reserve(command.variables.size());
  for (const auto& [name, value] : command.variables)
    added.push_back(fmt::format("{}={}", name, value));
  std::vector<char*> variables;
  for (char** one = environ; *one != nullptr; ++one)
    if (!command.is_withheld(*one)) variables.push_back(*one);
  for (std::string& one : added) variables.push_back(one.data());
  variables.push_back(nullptr);
  std::string shell = "/bin/sh", option = "-c", text = command.line;
  char* const words[] = {shell.data(), option.data(), text.data(), nullptr};
  const int failed =
      posix_spawn(&child, shell.c_str(), &files, &attributes, words, variables.data());
  posix_spawn_file_actions_destroy(&files);
  posix_spawnattr_destroy(&attributes);
  return failed;
}

Result<std::string> output_of_shell(const ShellCommand& command, Millis limit_ms) {
  const auto failure = [](std::string text) {
    return make_error(Errc::unavailable, std::move(text));
  };
  ChildOutput output, errors;
  pid_t child = 0;
  const int refused = output.writing_end() < 0 || errors.writing_end() < 0
                          ? EMFILE
                          : spawn_shell(command, child, output.writing_end(), errors.writing_end());
  if (refused != 0)
    return failure("cannot be started: " + std::generic_category().message(refused));
  const std::optional<std::string> fault = await_child(child, output, errors, limit_ms);
  ::kill(-child, SIGKILL);
  int status = 0;
  // As process 1 of a container, the node's OrphanReaper can collect the child first.
  const bool has_status = ::waitpid(child, &status, 0) == child;
  if (fault) return failure(*fault);
  if (!has_status) return failure("has ended with an unknown status");
  if (WIFEXITED(status) && WEXITSTATUS(status) == 0) return output.text();
  const std::string said = last_line_of(errors.text());
  return failure(fmt::format("has ended with {} {}{}{}", WIFEXITED(status) ? "status" : "signal",
                             WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status),
                             said.empty() ? "" : ": ", said));
}

}  // namespace warren::server
