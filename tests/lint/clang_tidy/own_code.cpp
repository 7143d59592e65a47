// A plug-in for clang-tidy that limits all checks to the files that --header-filter matches.
// Without it, clang-tidy searches every library header and then discards what it found there.

#include <clang-tidy/ClangTidyCheck.h>
#include <clang-tidy/ClangTidyModule.h>
#include <clang-tidy/ClangTidyModuleRegistry.h>
#include <llvm/Support/Regex.h>

#include <vector>

namespace {

using clang::ast_matchers::MatchFinder;

class OwnCodeCheck : public clang::tidy::ClangTidyCheck {
 public:
  OwnCodeCheck(llvm::StringRef name, clang::tidy::ClangTidyContext* context)
      : ClangTidyCheck(name, context), wanted_(*context->getOptions().HeaderFilterRegex) {}

  void registerMatchers(MatchFinder* finder) override {
    finder->addMatcher(clang::ast_matchers::translationUnitDecl(), this);
  }

  // The translation unit is matched before its children are visited, so the scope applies to them.
  void check(const MatchFinder::MatchResult& result) override {
    const clang::SourceManager& sources = *result.SourceManager;
    std::vector<clang::Decl*> scope;
    for (clang::Decl* declaration : result.Context->getTranslationUnitDecl()->noload_decls()) {
      if (declaration->isFromASTFile()) continue;
      if (wanted_.match(sources.getFilename(sources.getExpansionLoc(declaration->getLocation()))))
        scope.push_back(declaration);
    }
    result.Context->setTraversalScope(scope);
  }

 private:
  llvm::Regex wanted_;
};

class OwnCodeModule : public clang::tidy::ClangTidyModule {
 public:
  void addCheckFactories(clang::tidy::ClangTidyCheckFactories& factories) override {
    factories.registerCheck<OwnCodeCheck>("warren-own-code");
  }
};

const clang::tidy::ClangTidyModuleRegistry::Add<OwnCodeModule> kRegistration("warren", "");

}  // namespace
