// marks.js -- the lines in the charts: a broker or a controller has failed, or leaders have
// changed.

const MARK_GAP = 0.05;      // Of a chart's width. Changes that are closer share a mark.
const LABEL_WIDTH = 0.032;  // Of one character, in the narrowest chart.
const silences = new Map(); // By controller: the times at which it fell silent. The cluster has no
                            // event for a standby.

// {label, level} of an event, or null. The texts are those of controller/history/.
function changeOf(event)
{
    if (event.node_state === "fenced") {
        const [, verb = "was fenced"] =
            /^broker \d+ (died|stopped responding|stopped|ended)/.exec(event.summary) ?? [];
        return {
            label : `Broker ${event.node_id} ${verb}`,
            level : verb === "stopped" ? "info" : "bad"
        };
    }
    if (event.node_state === "active") {
        const [, closed, silent] =
            /connection to controller (\d+) was closed|controller (\d+) did not respond/.exec(
                event.cause) ??
            [];
        if (closed ?? silent)
            return {label : `Controller ${closed ?? silent} failed`, level : "bad"};
        return event.cause.includes("first election")
                   ? null
                   : {label : `Controller ${event.node_id} active`, level : "info"};
    }
    return event.kind === "leader" || /\d partitions? (moved|got a leader)/.test(event.summary)
               ? {label : "Leaders changed", level : "info"}
               : null;
}

// A controller that has not responded since the election fell silent at an unknown time.
function noteSilences(controllers)
{
    for (const c of controllers) {
        const known = silences.get(c.id) ?? {times : []};
        if (c.isSilent && !known.isSilent && c.silentMs != null)
            known.times = [...known.times.slice(-9), now() - c.silentMs ];
        silences.set(c.id, {...known, isSilent : c.isSilent});
    }
}

// [{at, label, level, text}, ...], the oldest first. One request for each kind, so that changes of
// ISRs hide none.
function useChanges()
{
    const events = [ "broker", "controller", "leader" ].flatMap(
        kind => useEvents({kind, limit : 100}).data?.events ?? []);
    const changes =
        events.sort((a, b) => a.index - b.index)
            .map(event => ({at : event.wall_ms, text : event.summary, ...changeOf(event)}));
    for (const [id, {times}] of silences) {
        changes.push(...times.map(at => ({
                                      at,
                                      label : `Controller ${id} failed`,
                                      level : "bad",
                                      text : `controller ${id} stopped responding`
                                  })));
    }
    return changes.filter(change => change.label).sort((a, b) => a.at - b.at);
}

// [{number, place, label, level, changes}, ...]. `place` is from 0 to 1. A change after the last
// step is at the right edge.
function chartMarks(changes, steps)
{
    const from = steps[0].end, width = steps.at(-1).end - from, marks = [];
    for (const change of changes.filter(each => each.at >= from)) {
        if (!(change.at - marks.at(-1)?.changes[0].at < MARK_GAP * width))
            marks.push({
                number : marks.length + 1,
                place : Math.min(1, (change.at - from) / width),
                changes : []
            });
        marks.at(-1).changes.push(change);
    }
    return marks.map(mark => {
        const bad = mark.changes.filter(change => change.level === "bad"),
              labels = distinct((bad.length > 0 ? bad : mark.changes).map(c => c.label));
        return {
            ...mark,
            level : bad.length > 0 ? "bad" : "info",
            label : labels.length === 1
                        ? labels[0]
                        : `${labels.length} ${bad.length > 0 ? "failures" : "changes"}`
        };
    });
}

// A label is left of its line, or else right of the last one. Without room, the number remains.
function markLabels(marks)
{
    return marks.length > 0 && h("svg.labels", {"aria-hidden" : "true"}, marks.map((mark, i) => {
               const size = (mark.label.length + 4) * LABEL_WIDTH,
                     isLeft = mark.place - (marks[i - 1]?.place ?? 0) >= size;
               const isRight = !isLeft && i === marks.length - 1 && 1 - mark.place >= size;
               return h("text", {
                   class : mark.level,
                   x : `${(100 * mark.place).toFixed(1)}%`,
                   y : 11,
                   "text-anchor" : isRight ? "start" : "end"
               },
                        isLeft ? `${mark.label} (${mark.number})`
                        : isRight ? `(${mark.number}) ${mark.label}`
                                  : mark.number);
           }));
}

function markList(marks)
{
    return marks.length > 0 &&
           h("ol.marks", {"aria-label" : "Marks in the charts"}, marks.map(({changes}) => {
               const important = changes.filter(change => change.level === "bad"),
                     shown = (important.length > 0 ? important : changes.slice(0, 1)).slice(0, 6);
               return h("li",
                        shown.map(change => h("div", h("time", clock(change.at).slice(11, 19)), " ",
                                              h("bdi", sentence(change.text)))),
                        changes.length > shown.length &&
                            muted(`And ${plural(changes.length - shown.length, "more change")}.`));
           }));
}
