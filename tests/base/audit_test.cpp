#include "base/audit.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace warren {
namespace {

class AuditedLines final : public Logger {
 public:
  bool enabled(LogLevel, LogArea area) const override { return area == LogArea::audit; }
  void write(LogLevel, LogArea, std::string_view line) override { lines.emplace_back(line); }
  std::vector<std::string> lines;
};

TEST(AuditLine, ANameCannotForgeAFieldOrALine) {
  const std::string text = AuditLine("delete_queue")
                               .add("name", "q\" user=root\nadd_user \\")
                               .add("vhost", "007")
                               .add_number("messages", 3)
                               .text({"eve", "10.0.0.1", "http"});
  EXPECT_EQ(text, R"(delete_queue user=eve address=10.0.0.1 via=http )"
                  R"(name="q\" user=root\nadd_user \\" vhost="007" messages=3)");
  EXPECT_EQ(audit_line_json(text),
            R"({"action":"delete_queue","user":"eve","address":"10.0.0.1","via":"http",)"
            R"("name":"q\" user=root\nadd_user \\","vhost":"007","messages":3})");
}

TEST(AuditLine, LongValuesAreCut) {
  EXPECT_LT(AuditLine("set_policy").add("pattern", std::string(1 << 20, 'x')).subject().size(),
            1100U);
}

TEST(AuditLine, AnUnknownOutcomeIsWrittenAndARefusalIsNot) {
  AuditedLines log;
  const Actor eve{"eve", "", "cli"};
  AuditLine("add_user").write_failed(log, eve, Errc::already_exists);
  AuditLine("add_user").write_failed(log, eve, Errc::timeout);
  AuditLine("add_user").write(log, eve.for_events());
  EXPECT_EQ(log.lines, std::vector<std::string>{"add_user user=eve via=cli outcome=unknown"});
}

}  // namespace
}  // namespace warren
