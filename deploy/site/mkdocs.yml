# The manual as a searchable site, in build/site:
#
#   mkdocs build -f deploy/site/mkdocs.yml
site_name: Warren
docs_dir: ../../docs
site_dir: ../../build/site
strict: true
use_directory_urls: false
theme:
  name: mkdocs
  highlightjs: false
hooks:
  - hooks.py
markdown_extensions:
  - pymdownx.superfences  # blocks of code inside lists
  - sane_lists
  - toc:
      permalink: true
