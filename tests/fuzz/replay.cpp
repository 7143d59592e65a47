// The main program of a harness in the ordinary build. It passes each file of a corpus to the
// harness, whole and cut short at up to 64 places. A failed check aborts.

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <set>

#include "tests/fuzz/fuzz.h"

int main(int argc, char** argv) {
  constexpr std::size_t kCuts = 64;
  if (argc != 2) {
    std::fprintf(stderr, "usage: %s CORPUS_FOLDER\n", argv[0]);
    return 2;
  }
  const std::set<std::filesystem::path> files(std::filesystem::directory_iterator(argv[1]), {});
  for (const auto& path : files) {
    std::ifstream file(path, std::ios::binary);
    const std::string input(std::istreambuf_iterator<char>(file), {});
    std::fprintf(stderr, "%s\n", path.c_str());
    const auto* bytes = reinterpret_cast<const std::uint8_t*>(input.data());
    LLVMFuzzerTestOneInput(bytes, input.size());
    for (std::size_t size = 0; size < input.size(); size += 1 + input.size() / kCuts)
      LLVMFuzzerTestOneInput(bytes, size);
  }
  return files.empty() ? 1 : 0;
}
