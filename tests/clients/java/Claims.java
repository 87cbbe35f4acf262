// Claims.java -- prints a line for each claim, in the form that lib/claims.py counts: "ok CLAIM" or
// "FAILED CLAIM :: what was found instead".

package clients;

import java.util.Objects;
import java.util.concurrent.ExecutionException;

final class Claims {
    interface Body {
        void run() throws Exception;
    }

    interface Value<T> {
        T get() throws Exception;
    }

    private String place = "";

    /** An unexpected exception in the body is a failure under the given name. */
    void about(String subject, Body body) {
        place = subject + ": ";
        try {
            body.run();
        } catch (Exception e) {
            report("runs without an exception", false, unwrap(e).toString());
        }
    }

    void equal(String claim, Object wanted, Object found) {
        report(claim, Objects.equals(wanted, found), "wanted " + wanted + ", found " + found);
    }

    void holds(String claim, boolean holds, Object found) {
        report(claim, holds, "found " + found);
    }

    /** Claims that the call fails with exactly this exception class. */
    void refused(String claim, Class<? extends Exception> wanted, Value<?> call) {
        String found;
        try {
            found = "no error, but " + call.get();
        } catch (Exception e) {
            Throwable error = unwrap(e);
            if (wanted.isInstance(error)) {
                report(claim + " (" + wanted.getSimpleName() + ")", true, "");
                return;
            }
            found = error.toString();
        }
        report(claim + " (" + wanted.getSimpleName() + ")", false, found);
    }

    /** Waits for a cluster that responds before all brokers apply a change (see --settle of `run`). */
    static <T> T settled(T answer) throws InterruptedException {
        String milliseconds = System.getenv("SETTLE_MS");
        if (milliseconds != null) Thread.sleep(Long.parseLong(milliseconds));
        return answer;
    }

    static Throwable unwrap(Throwable e) {
        return e instanceof ExecutionException && e.getCause() != null ? e.getCause() : e;
    }

    private void report(String claim, boolean holds, String detail) {
        System.out.println((holds ? "ok " : "FAILED ") + place + claim
            + (holds ? "" : " :: " + detail.replace('\n', ' ')));
    }
}
