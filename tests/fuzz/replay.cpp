// The main program of all harnesses in the ordinary build. It passes each file of a corpus to the
// named harness, whole and cut short at up to 64 places. A failed check aborts.

#include <dlfcn.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include "tests/fuzz/fuzz.h"

int main(int argc, char** argv) {
  constexpr std::size_t kCuts = 64;
  if (argc != 3) {
    std::fprintf(stderr, "usage: %s fuzz_NAME CORPUS_FOLDER\n", argv[0]);
    return 2;
  }
  const auto harness =
      reinterpret_cast<decltype(&LLVMFuzzerTestOneInput)>(dlsym(RTLD_DEFAULT, argv[1]));
  if (harness == nullptr) {
    std::fprintf(stderr, "there is no harness %s\n", argv[1]);
    return 2;
  }
  const std::set<std::filesystem::path> files(std::filesystem::directory_iterator(argv[2]), {});
  for (const auto& path : files) {
    std::ifstream file(path, std::ios::binary);
    const std::string input(std::istreambuf_iterator<char>(file), {});
    std::fprintf(stderr, "%s\n", path.c_str());
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(input.data());
    harness(bytes, input.size());
    for (std::size_t size = 0; size < input.size(); size += 1 + input.size() / kCuts)
      harness(bytes, size);
  }
  return files.empty() ? 1 : 0;
}
