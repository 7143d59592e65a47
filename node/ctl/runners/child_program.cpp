#include "node/ctl/runners/child_program.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

namespace warren::ctl {

Result<std::unique_ptr<ChildProgram>> ChildProgram::start_store(std::vector<std::string> words) {
  std::error_code ignored;
  const std::string program =
      std::filesystem::read_symlink("/proc/self/exe", ignored).replace_filename("warren").string();
  words.insert(words.begin(), {"warren", "store"});
  return start(program, std::move(words));
}

Result<std::unique_ptr<ChildProgram>> ChildProgram::start(const std::string& program,
                                                          std::vector<std::string> words) {
  std::vector<char*> argv;
  argv.reserve(words.size() + 1);
  for (std::string& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  std::array<int, 2> ends{};
  int failure = ::pipe2(ends.data(), O_CLOEXEC) == 0 ? 0 : errno;
  if (failure == 0) {
    pid_t child = 0;
    posix_spawn_file_actions_t actions;
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    failure = ::posix_spawnp(&child, program.c_str(), &actions, nullptr, argv.data(), environ);
    posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
    if (failure == 0) return std::make_unique<ChildProgram>(child, ends[0]);
    ::close(ends[0]);
  }
  return make_error(Errc::unavailable,
                    fmt::format("cannot run {}: {}", program, std::strerror(failure)));
}

std::size_t ChildProgram::read(std::span<char> into) const {
  std::size_t got = 0;
  while (got < into.size()) {
    const ssize_t more = ::read(output_, into.data() + got, into.size() - got);
    if (more < 0 && errno == EINTR) continue;
    if (more <= 0) break;
    got += static_cast<std::size_t>(more);
  }
  return got;
}

int ChildProgram::finish() {
  if (output_ < 0) return exit_code_;
  ::close(std::exchange(output_, -1));
  int status = 0;
  while (::waitpid(child_, &status, 0) < 0 && errno == EINTR) {
  }
  exit_code_ = WIFEXITED(status) ? WEXITSTATUS(status) : -1;
  return exit_code_;
}

}  // namespace warren::ctl
