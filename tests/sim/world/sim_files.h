/* sim_files.h -- what an operator does with the files of simulated hosts: cp -a, mv, rm -rf, umount
 * and mount. Only the harness calls it. It takes no time, and no disk fault affects it.
 *
 * As on a real disk, a process can still use a file that it had open before a removal, and a copy
 * has another fs_ops.boot_mark() than its original. The oracles cache what they have read, so call
 * oracles_on_wiped() after replacing a node's files.
 */
#ifndef TESTS_SIM_WORLD_SIM_FILES_H
#define TESTS_SIM_WORLD_SIM_FILES_H

#include "tests/sim/world/sim_world.h"

enum sim_copy {
    SIM_COPY_CURRENT, /* What a process would read. */
    SIM_COPY_SYNCED,  /* Only what is durable. */
};

/* Replaces the tree at `to_path` with a copy, creates its parents, and syncs that disk. The source
 * may be in use. Returns false, and changes nothing, if it does not exist. As with cp or tar, the
 * files have new birth times. */
bool sim_files_copy(struct sim_node *from, const char *from_path, struct sim_node *to,
                    const char *to_path, enum sim_copy what);
/* The same for a snapshot of the device. The files keep their birth times, as they do over a reboot
 * and a mount. */
bool sim_files_clone(struct sim_node *from, const char *from_path, struct sim_node *to,
                     const char *to_path, enum sim_copy what);

/* Either of the two. */
typedef bool sim_files_copier(struct sim_node *from, const char *from_path, struct sim_node *to,
                              const char *to_path, enum sim_copy what);

/* Returns whether the file exists, is not empty, and does not stem from sim_files_copy(). */
bool sim_files_has_written(struct sim_node *node, const char *path);

/* A host without processes or faults, for copies. Read it through sim_node_fs(). */
struct sim_node *sim_files_archive(struct sim *sim);

/* Neither of these syncs. They do nothing if the source does not exist. */
void sim_files_remove(struct sim_node *node, const char *path);
void sim_files_move(struct sim_node *node, const char *from_path, const char *to_path);
/* A removal of files that a process has open. The watcher sees a fault, and `to_path` has them. */
void sim_files_unlink(struct sim_node *node, const char *path, const char *to_path);

bool sim_files_exist(struct sim_node *node, const char *path);
/* Returns whether the file exists and has the text. */
bool sim_files_has_text(struct sim_node *node, const char *path, const char *text);

/* The tree goes to the archive. The mount point stays, with what the last mount has covered; at
 * first, it is empty. The process must be down for both. */
void sim_files_unmount(struct sim_node *node, const char *path);
void sim_files_mount(struct sim_node *node, const char *path);

/* Returns whether the disk for `path` has the file, also while it is unmounted. */
bool sim_files_disk_has(struct sim_node *node, const char *path, const char *name);

/* Where the archive has a tree while it is unmounted, and what a mount covers. */
#define SIM_FILES_UNMOUNTED "/unmounted" /* The host's name and the path follow. */
#define SIM_FILES_COVERED "/covered"

#endif
