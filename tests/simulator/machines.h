/* SPDX-License-Identifier: MIT */
#ifndef PL_TESTS_SIMULATOR_MACHINES_H
#define PL_TESTS_SIMULATOR_MACHINES_H

#include "lossy_disk.h"

#include "node/replica/round.h"
#include "storage/ring/local.h"
#include "storage/ring/routing_table.h"

#include <limits.h>
#include <stdio.h>

/**
 * Machines in one thread. Each has a whole shard, a member of one cluster, on a disk that loses what was not synced,
 * and a clock of its own; links between them lose, double and delay messages. `random` decides everything.
 *
 * Those that do not found the cluster join it, and copy its state. In a ring a machine has a replica of any number
 * of groups.
 *
 * Each replica runs the rounds of a server's driver (node/replica/round.h). At every entry of a group's log, all states ever seen
 * there must be equal. No replica may have applied more than its leader.
 */
enum { MACHINES_MAX = 7, MACHINES_DIGESTS = 1 << 16, MACHINES_GROUP_SPEEDS = 8, MACHINES_GROUPS = 256 };

struct machines;

struct replica {
    struct machine *machine;
    struct replica *next; /* on that machine */
    uint16_t group, id;
    struct pl_shard *shard; /* NULL: it is not open */
    struct pl_tables *tables;
    struct pl_snapshot *snapshot;
    struct pl_snapshot *copied; /* for copies that others take */
    struct pl_round round;
    struct pl_round_inbox inbox;
    uint64_t
        task_done_ms[PL_DISK_TASKS]; /* when its disk will be through with each; 0: it is not under way */
    uint64_t resumes_ms; /* when its thread goes on in the middle of a round; 0: it does not stall */
    uint64_t seen_entry,
        compared_entry;        /* when it was last compared with other states, and with its leader */
    uint64_t confirmed;        /* pl_group_confirmed(), when it was last seen */
    uint64_t confirmed_rounds; /* how often that has risen */
    bool led;
    bool is_woken; /* see `is_lazy` */
    uint64_t start, start_entry;
    uint64_t vote_term; /* of the last vote that it has sent; 0: none */
    uint16_t vote, voter;
    uint32_t percent; /* of a copy; 100: it has all of it */
};

struct machine {
    struct machines *all;
    uint16_t place;  /* from 1 on */
    uint16_t number; /* of the node; it begins as the place, and is another one after each loss of the disk */
    char path[PATH_MAX];
    struct lossy_disk disk;
    struct pl_datadir *dir;          /* NULL: it is down */
    uint64_t run;                    /* differs with each start */
    atomic_bool is_admitted;         /* see `needs_admission` */
    struct pl_vote_check vote_check; /* used with `needs_admission` */
    struct pl_ring_local local;
    struct pl_routing_table routing;
    struct replica meta; /* of group 0, which is the only one outside a ring. The others follow it */
    struct pl_clock clock;
    struct pl_trusted_clock *trust; /* whose source is `clock`; NULL: that is always believed */
    int64_t skew_ms;                /* by which its wall clock is ahead */
    uint64_t rate;                  /* of its clock, in 1000 */
    uint64_t paused_until_ms, slow_until_ms, full_until_ms, failing_until_ms;

    /* See machine_freeze(). */
    uint64_t frozen_until_ms, apart_until_ms;
    uint64_t lost_ms, lost_wall_ms; /* for so long its clocks have stood still */
};

/** Lasting slowness, until all is healed. Each sync or message takes up to so much longer. */
struct machines_speeds {
    uint16_t sync_ms[MACHINES_MAX + 1][MACHINES_GROUP_SPEEDS]; /* by place, and by group modulo that count */
    uint16_t link_ms[MACHINES_MAX + 1][MACHINES_MAX + 1];      /* by places */
    uint16_t slow_ms;                                          /* of all that is slow */
    uint32_t stalls; /* of 1000 rounds that have something to apply, so many stall before they do */
};

struct machines {
    uint16_t count;
    uint64_t random, now_ms;
    int64_t wall_ms;                               /* at the beginning */
    void (*before_start)(struct machine *machine); /* may be NULL */
    struct pl_members founders;
    uint32_t partition_count; /* 0: 4 */
    struct pl_engine_settings settings;
    uint32_t checkpoint_ms;   /* 0: 200 */
    uint32_t purge_period_ms; /* of tombstones; 0: the default */
    /* For many replicas: one has a round only when something has happened to it, and only some states are compared. */
    bool is_lazy;
    bool needs_admission; /* after a start a machine only listens, until its `is_admitted` is set */
    bool
        begins_with_one; /* the folder 0 has a one-node database: what that holds, the cluster must begin with */
    /* Faults. Once healed there are none. */
    bool healed;
    uint32_t loss, doubled, late; /* of 1000 messages */
    uint32_t delay_ms;
    uint32_t slow_sync_ms; /* on a disk that is slow */
    struct machines_speeds speeds;
    bool crashes_at_start; /* the power may go again while a machine starts */
    uint64_t cut_until_ms[MACHINES_MAX + 1][MACHINES_MAX + 1]; /* by their places */

    /* Notes and copies queue on each link, even when all is healed. The messages of Raft have a connection of their own. */
    uint32_t link_bytes_per_ms;                                /* 0: there is no limit */
    uint64_t link_free_us[MACHINES_MAX + 1][MACHINES_MAX + 1]; /* when all that was sent has crossed it */

    struct machine at[MACHINES_MAX + 1]; /* from 1 on; 0 is no member */
    struct machines_letter *letters;
    struct {
        uint64_t entry, digest; /* one more than the entry's index; 0: none was seen */
        uint16_t group;
    } *digests;

    /* A replica's shard has finished these; yours until you submit them again. */
    void (*finished)(struct replica *replica, struct pl_operation *op);

    /* These may be NULL. */
    void (*opened)(struct replica *replica);
    void (*role)(struct replica *replica,
                 const struct pl_shard_role *role); /* before the operations that it covers */
    void (*turned)(struct replica *replica);
    void (*closing)(struct replica *replica); /* its operations are dropped afterwards */
    void (*noted)(struct machine *machine, uint16_t from, struct pl_bytes note);

    uint64_t keep_log_bytes; /* see struct pl_shard_options */
    uint64_t segment_bytes;
    uint32_t page_bytes;

    uint64_t newest_terms[MACHINES_GROUPS]; /* in which each group has had a leader */
    uint64_t lost_wall_ms_max;              /* by which a freeze has put any wall clock behind */
    uint64_t runs;
    uint64_t starts;                               /* of replicas */
    uint64_t entries, leads, crashes, checkpoints; /* how many there were */
    uint64_t copies, pages, resumed; /* copies that were completed; those that went on after a start */
    uint64_t leads_in_copies;        /* leaders that came while a state was copied */
    uint64_t dropped;                /* states that were too old for the others' logs */
    uint64_t short_starts, torn;     /* see shards.h */
    char failure[512];               /* the first; empty: none */
};

#define MACHINES_FAIL(machines, ...)                                                                         \
    do {                                                                                                     \
        if ((machines)->failure[0] == '\0')                                                                  \
            snprintf((machines)->failure, sizeof(machines)->failure, __VA_ARGS__);                           \
    } while (0)

static inline bool machines_failed(const struct machines *machines)
{
    return machines->failure[0] != '\0';
}

/** From 0 to `n` - 1. */
uint64_t machines_chance(struct machines *machines, uint64_t n);

/**
 * Start them on the folders 1, 2 and so on of `folder`, with what is there. The members above and `finished` are set; it stays
 * where it is until it is closed.
 */
void machines_open(struct machines *machines, const char *folder, uint32_t drift);
/** And remove the folders. */
void machines_close(struct machines *machines);

/** A millisecond passes: messages arrive, disks finish, and each replica has a round. */
void machines_pass_ms(struct machines *machines);

void machine_start(struct machine *machine);
/** In the middle of what it does. Its operations are dropped: forget them first. */
void machine_crash(struct machine *machine);

/** Retire and open replicas, as its metadata says. False: the disk has failed, perhaps halfway. */
bool machine_follow_ring(struct machine *machine);

/** NULL: it has none that is open. */
struct replica *machine_replica(struct machine *machine, uint16_t group);

/** Send bytes to a node, for `noted`. They may be lost or late, but come once at most. */
void machine_send_note(struct machine *machine, uint16_t to, struct pl_bytes note);

/**
 * Cut the machine at `place` off from all others or all but one. Mostly both ways, so that a leader does not hear of the next
 * one; now and then for so long that nobody can say any more what became of its writes.
 */
void machines_cut_links(struct machines *machines, uint16_t place);

/** Of one that is down. It comes back as a new node, which joins the cluster. */
void machine_lose_disk(struct machine *machine);

/** It is up, and not paused. */
bool machine_runs(const struct machine *machine);

/**
 * Pause it as a hypervisor does, with clocks that stand still, for about as long as the others need to elect a leader. The messages of
 * Raft get through later than all else, and then its wall clock is set again.
 */
void machine_freeze(struct machine *machine);

/** It leads, and a majority has answered it lately. */
bool replica_is_in_touch(const struct replica *replica);

/** The term in which it believes to lead, although another replica has led since. Otherwise 0. */
uint64_t replica_deposed_term(const struct replica *replica);

/** How a replica stood when it was asked something. Zeroes: it did not lead. */
struct replica_grounds {
    uint64_t term;
    bool is_deposed, is_sole_voter;
    uint64_t confirmed_rounds, applied_entry;
};
struct replica_grounds replica_grounds_of(const struct replica *replica);

/** It now answers `what`. Fail if it was deposed when it was `asked`, or if no majority has answered it since. */
void replica_check_answer(const struct replica *replica, struct replica_grounds asked, const char *what);

/** It leads, and waits for a slow sync or stalls. So its followers may have stored more than it has applied. */
bool replica_leads_slowly(const struct replica *replica);

/** As pl_driver_learn_commit(). */
void replica_learn_commit(struct replica *replica, uint64_t term, uint64_t entry);

struct machine_entry {
    uint64_t index, term;
};

/** The entry that holds the change of `op`, which waits there. `out` is untouched when none does. */
void machine_find_entry(const struct machine *machine, const struct pl_operation *op,
                        struct machine_entry *out);

/** What it has applied decides whether `entry` is ever committed. */
bool machine_knows_fate(const struct machine *machine, struct machine_entry entry);

/** Repair everything, and start those that are down. */
void machines_heal(struct machines *machines);

/** All have applied the same entry, and so have the same state. */
bool machines_agree(const struct machines *machines);

/* speeds.c */

enum machines_slowness {
    MACHINES_SLOW_DISKS,    /* for all replicas of some machines */
    MACHINES_SLOW_GROUPS,   /* the disks of all replicas of one or two groups */
    MACHINES_SLOW_REPLICAS, /* the disks of single replicas */
    MACHINES_SLOW_LINKS,    /* in one direction */
    MACHINES_SLOWNESSES
};

/** Set `speeds`. Any kind of slowness may be drawn, but `likely` most often. */
void machines_draw_speeds(struct machines *machines, enum machines_slowness likely);

/** By how many milliseconds the next message between these places, or the next sync, is late. */
uint64_t machines_draw_link_delay(struct machines *machines, uint16_t from, uint16_t to);
uint64_t replica_draw_sync_delay(const struct replica *replica);

/** For how many milliseconds its thread stands still now, between sending and applying. Mostly 0. */
uint64_t replica_draw_stall(const struct replica *replica);

#endif
