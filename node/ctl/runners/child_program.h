#pragma once
// Runs another program, and reads its output. The program prints its own errors.

#include <sys/types.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::ctl {

class ChildProgram {
 public:
  /// A program without a slash is searched for in PATH. `words` begins with its name.
  /// Errors: unavailable.
  static Result<std::unique_ptr<ChildProgram>> start(const std::string& program,
                                                     std::vector<std::string> words);
  /// Runs `warren store` from the folder of this program, because the tools do not link RocksDB.
  static Result<std::unique_ptr<ChildProgram>> start_store(std::vector<std::string> words);
  ChildProgram(pid_t child, int output) : child_(child), output_(output) {}
  ~ChildProgram() { (void)finish(); }
  ChildProgram(const ChildProgram&) = delete;
  ChildProgram& operator=(const ChildProgram&) = delete;

  /// Reads the program's output. The count is below the buffer's size only at the end.
  std::size_t read(std::span<char> into) const;
  /// Closes the output, and waits for the program. Returns its exit code, or -1 after a signal.
  int finish();

 private:
  pid_t child_;
  int output_;
  int exit_code_{-1};
};

}  // namespace warren::ctl
