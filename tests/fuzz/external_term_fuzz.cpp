// Erlang's external term format: any file gives JSON or an error, and what is read can be written and read again.

#include "node/ctl/output/external_term.h"
#include "tests/fuzz/fuzz.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace warren;
  const auto read = ctl::from_external_term({reinterpret_cast<const char*>(data), size});
  if (!read) {
    FUZZ_CHECK(!read.error().text.empty());
    return 0;
  }
  const std::string written = ctl::to_external_term(*read);
  const auto again = ctl::from_external_term(written);
  FUZZ_CHECK(again.has_value());
  FUZZ_CHECK(ctl::to_external_term(*again) == written);  // bytes: a NaN is not equal to itself
  return 0;
}
