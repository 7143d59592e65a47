#include "cluster/balancing/surveyor.h"

#include <cstddef>
#include <memory>
#include <utility>

namespace warren::balancing {

namespace {

struct RunningSurvey {
  AskMember ask;
  std::shared_ptr<MemoryAccount> account;
  std::function<void(SurveyResult)> done;
  std::size_t members_left;
  SurveyResult result{};
};

void ask_for_page(const std::shared_ptr<RunningSurvey>& survey, MemberId member, QueueId after) {
  constexpr std::size_t kBytesPerQueue = sizeof(placement::QueueFacts) + 250;
  survey->ask(member, {after}, [survey, member, after](Result<Report> page) {
    SurveyResult& result = survey->result;
    if (page) {
      for (placement::QueueFacts& queue : std::exchange(page->queues, {}))
        result.queues.emplace_back(std::move(queue)).leader = member;
      result.charge.set(*survey->account, result.queues.size() * kBytesPerQueue);
      result.reports.try_emplace(member, *page);
      if (page->next_page > after) return ask_for_page(survey, member, page->next_page);
    } else {
      result.silent.insert(member);
    }
    if (--survey->members_left == 0) survey->done(std::move(result));
  });
}

}  // namespace

void survey_members(const std::vector<MemberId>& members, AskMember ask,
                    std::shared_ptr<MemoryAccount> account,
                    std::function<void(SurveyResult)> done) {
  if (members.empty()) return done({});
  const auto survey = std::make_shared<RunningSurvey>(
      RunningSurvey{std::move(ask), std::move(account), std::move(done), members.size()});
  for (const MemberId member : members) ask_for_page(survey, member, 0);
}

}  // namespace warren::balancing
