#pragma once
// Runs `warren store` from the folder of this program, because the tools do not link RocksDB. The
// program prints its own errors.

#include <sys/types.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"

namespace warren::ctl {

class StoreProgram {
 public:
  /// Errors: unavailable.
  static Result<std::unique_ptr<StoreProgram>> start(std::vector<std::string> words);
  StoreProgram(pid_t child, int output) : child_(child), output_(output) {}
  ~StoreProgram() { (void)finish(); }
  StoreProgram(const StoreProgram&) = delete;
  StoreProgram& operator=(const StoreProgram&) = delete;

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
