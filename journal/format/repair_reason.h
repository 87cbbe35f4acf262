/* repair_reason.h -- the reason in the label of a segment that `jackdaw log repair` has replaced.
 * It is stored, and brokers recognize such an entry by it (broker/quarantine/rules.h). */
#ifndef JOURNAL_FORMAT_REPAIR_REASON_H
#define JOURNAL_FORMAT_REPAIR_REASON_H

#define REPAIR_REASON "`jackdaw log repair` has replaced this segment"

#endif
