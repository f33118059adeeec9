add_library(pl_base STATIC arena.c block.c bytes.c clock.c config_file.c deadline.c descriptors.c error.c feature.c folder.c logger.c machine.c owner.c prometheus.c settings.c sleeper.c text.c)
