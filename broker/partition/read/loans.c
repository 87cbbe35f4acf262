#include "broker/partition/read/loans.h"

#include <stddef.h>
#include <stdlib.h>

#include "broker/base/posts.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

struct loan {
    struct post post;     /* Returns when the last reference to `lent` is dropped. */
    struct post revoke;   /* Requests its return. */
    struct file lent;     /* The borrower counts its references. */
    struct file *file;    /* One reference of the owner. */
    struct partition *of; /* NULL: it has been freed. */
    uint32_t borrower;
    bool is_returned;
    bool is_revoking; /* `revoke` is in flight. */
    TAILQ_ENTRY(loan) link;
};

static struct loan *of_post(struct post *post)
{
    return (struct loan *)(void *)post; /* Its first member. */
}

static struct loan *of_revoke(struct post *revoke)
{
    return (struct loan *)(void *)((char *)revoke - offsetof(struct loan, revoke));
}

struct file *loan_make(struct partition *p, struct file *file, uint32_t borrower)
{
    CHECK(file != NULL);
    CHECK(borrower != p->host->env->actor);

    struct loan *loan = zeroed(sizeof *loan);
    loan->post.link.kind = POST_LOAN;
    loan->revoke.link.kind = POST_REVOKE;
    loan->file = file;
    loan->of = p;
    loan->borrower = borrower;
    file_lend(p->host->env, file, &loan->lent, &loan->post);
    p->loans.count++;
    TAILQ_INSERT_TAIL(&p->host->loans, loan, link);
    return &loan->lent;
}

bool loans_revoke(struct partition *p)
{
    if (p->loans.count == 0) return true;

    struct loan *loan;
    TAILQ_FOREACH(loan, &p->host->loans, link)
    {
        if (loan->of != p || loan->is_returned || loan->is_revoking) continue;
        loan->is_revoking = true;
        env_post(p->host->env, loan->borrower, &loan->revoke);
    }
    return false;
}

void loans_orphan(struct partition *p)
{
    if (p->loans.count == 0) return;
    struct loan *loan;
    TAILQ_FOREACH(loan, &p->host->loans, link)
    {
        if (loan->of == p) loan->of = NULL;
    }
    p->loans.count = 0;
}

void loan_on_revoke(struct env *env, struct post *revoke)
{
    /* The loan may be returning already. It is not freed until this post has returned, too. */
    const struct loan *loan = of_revoke(revoke);
    if (loan->lent.refs > 0) env_revoke(env, &loan->lent);
    env_give_back(env, revoke);
}

static void maybe_free(struct partition_host *host, struct loan *loan)
{
    if (!loan->is_returned || loan->is_revoking) return;
    TAILQ_REMOVE(&host->loans, loan, link);
    free(loan);
}

void loan_on_back(struct partition_host *host, struct post *post)
{
    struct loan *loan = of_post(post);
    CHECK(!loan->is_returned);
    CHECK(loan->lent.refs == 0);

    loan->is_returned = true;
    env_file_unref(host->env, loan->file);
    if (loan->of != NULL) {
        CHECK(loan->of->loans.count > 0);
        loan->of->loans.count--;
        loan->of = NULL;
    }
    maybe_free(host, loan);
}

void loan_on_revoke_back(struct partition_host *host, struct post *revoke)
{
    struct loan *loan = of_revoke(revoke);
    CHECK(loan->is_revoking);

    loan->is_revoking = false;
    maybe_free(host, loan);
}

void loans_close(struct partition_host *host)
{
    struct loan *loan;
    while ((loan = TAILQ_FIRST(&host->loans)) != NULL) {
        TAILQ_REMOVE(&host->loans, loan, link);
        free(loan);
    }
}
