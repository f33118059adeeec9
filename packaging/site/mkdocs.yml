# The manual as a site, which `./dev docs` builds. hooks.py takes the navigation from docs/README.md.
site_name: Perilune
docs_dir: ../../docs
site_dir: ../../build/site
strict: true
use_directory_urls: false
hooks: [hooks.py]
theme:
  name: readthedocs
  custom_dir: theme
  highlightjs: false # the theme would load it from another site
  navigation_depth: 2
markdown_extensions:
  - codehilite:
      guess_lang: false
plugins:
  - search:
      separator: '[^A-Za-z0-9_]+'
