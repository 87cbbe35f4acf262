// activity.js -- charts of the throughput and latency of the last minutes.

const CHART_MS = 300000, CHART_STEP_MS = 5000, CHART_WIDTH = 300, CHART_HEIGHT = 100;
const SAMPLE_DELAY_MS = 2000; // A broker has the sample of a second only after all its shards have reported.
const RATES = ["bytes_in", "bytes_out", "records_in", "errors"];

// A second without traffic has no sample, so a missing sample means zero only in the `spans` that a response covers.
// A broker that restarts has lost its samples, so a span begins with the process.
function addActivity({ samples = [], spans = [] } = {}, response, at) {
  const skew = Math.abs(now() - response.wall_ms) > 2000 ? now() - response.wall_ms : 0, oldest = at - CHART_MS - 4 * CHART_STEP_MS;
  const all = [...samples, ...response.samples.map(sample => ({ ...sample, end: sample.end_ms + skew }))].filter(sample => sample.end > oldest);
  // A broker of an earlier release does not tell its uptime.
  const from = response.uptime_ms >= 0 ? response.wall_ms + skew - response.uptime_ms : Math.min(all[0]?.end - 1000 || at, spans[0]?.from ?? at);
  const earlier = spans.filter(span => span.from < from && span.to > oldest).map(span => ({ ...span, to: Math.min(span.to, from) }));
  const last = earlier.at(-1)?.to === from ? earlier.pop() : { from };
  return { samples: all, spans: [...earlier, { from: last.from, to: at - SAMPLE_DELAY_MS }] };
}

// {samples, spans} by broker. Those of a broker that has died stay until they leave the chart.
async function loadActivity(before) {
  const problems = [], brokers = new Map(before?.brokers), at = now();
  const answered = await gather(servingBrokers(), problems, async id => {
    const response = checked(await askBroker(id, "DescribeActivity", { after_ms: brokers.get(id)?.samples.at(-1)?.end_ms ?? 0 }));
    brokers.set(id, addActivity(brokers.get(id), response, at));
  });
  if (answered.length === 0 && problems.length > 0) throw problems[0];
  return { brokers, problems, at };
}

function overlapOf(step, from, to) {
  return Math.max(0, Math.min(to, step.end) - Math.max(from, step.end - CHART_STEP_MS));
}

// Adds the rates per second of one broker to the steps. Percentiles cannot be added, so a step has the highest.
// Returns for each step whether the broker has data.
function addRates(steps, { samples = [], spans = [] } = {}) {
  const knownMs = steps.map(step => sum(spans, span => overlapOf(step, span.from, span.to))), isKnown = knownMs.map(ms => ms >= 1000);
  for (const step of steps.filter((_, i) => isKnown[i])) {
    for (const name of RATES) step[name] ??= 0;
  }
  for (const sample of samples) {
    const begin = sample.end - sample.duration_ms;
    for (let i = Math.max(0, Math.floor((begin - steps[0].end) / CHART_STEP_MS) + 1); i < steps.length; i++) {
      const step = steps[i];
      if (overlapOf(step, begin, sample.end) === 0) break;
      if (!isKnown[i]) continue;
      const overlap = sum(spans, span => overlapOf(step, Math.max(begin, span.from), Math.min(sample.end, span.to)));
      for (const name of RATES) step[name] += sample[name] * (overlap / sample.duration_ms) * (1000 / knownMs[i]);
      if (sample.produce_p50_us >= 0) step.p50 = Math.max(step.p50, sample.produce_p50_us / 1000);
      if (sample.produce_p99_us >= 0) step.p99 = Math.max(step.p99, sample.produce_p99_us / 1000);
    }
  }
  return isKnown;
}

// A value without data is null. `missing` has the brokers that a sum lacks; such a sum is a lower bound, and says
// nothing if it is zero. `expected` has, by broker, the time until which it may have served clients.
function activitySteps(activity, expected) {
  const end = Math.floor((activity.at - SAMPLE_DELAY_MS) / CHART_STEP_MS) * CHART_STEP_MS;
  const steps = Array.from({ length: CHART_MS / CHART_STEP_MS }, (_, i) =>
    ({ end: end - CHART_MS + (i + 1) * CHART_STEP_MS, p50: null, p99: null, missing: [] }));
  for (const [id, until] of expected) {
    addRates(steps, activity.brokers.get(id)).forEach((isKnown, i) => {
      if (!isKnown && steps[i].end - CHART_STEP_MS < until) steps[i].missing.push(id);
    });
  }
  for (const step of steps.filter(each => each.missing.length > 0)) {
    for (const name of RATES) step[name] ||= null;
  }
  return steps;
}

// A fenced broker serves no clients, so the sums are complete without it.
function expectedBrokers(activity) {
  const { brokers } = currentCluster();
  const until = id => (!brokers.has(id) ? -Infinity : brokers.get(id).state === "fenced" ? fencingOf(id)?.wall_ms ?? Infinity : Infinity);
  return distinct([...brokers.keys(), ...activity.brokers.keys()]).map(id => [id, until(id)]);
}

// 1, 2 or 5 times a power of ten, in the unit that the axis shows.
function axisTop(value, base) {
  const unit = base ** Math.floor(Math.log(Math.max(value, 1)) / Math.log(base));
  return unit * Math.min(base, [1, 2, 5, 10, 20, 50, 100, 200, 500, 1000].find(top => top * unit >= value) ?? base);
}

function chartX(index, steps) {
  return (index * CHART_WIDTH / (steps.length - 1)).toFixed(1);
}

// A step without a value interrupts the line. "h0" draws a point that stands alone.
function chartPath(steps, name, top) {
  return steps.map((step, i) => {
    if (step[name] == null) return "";
    const point = `${chartX(i, steps)} ${(CHART_HEIGHT * (1 - step[name] / top)).toFixed(1)}`;
    return steps[i - 1]?.[name] == null ? `M${point}h0` : `L${point}`;
  }).join("");
}

let pointedStep = null; // The index under the pointer, in all charts.

function pointAt(index) {
  if (index === pointedStep) return;
  pointedStep = index;
  redraw();
}

// `series` is [[label, name in a step], ...]. `marks` are those of chartMarks().
function chart(title, steps, marks, series, format, base = 1000)
{
    const peaks = series.map(([, name ]) => greatest(steps, step => step[name]));
    const top = axisTop(greatest(peaks, peak => peak) ?? 0, base),
          step = steps[pointedStep] ?? steps.at(-1);
    const valueOf = (each, name) =>
        (each[name] == null ? UNKNOWN
                            : (each.missing.length > 0 ? "\u2265\u00a0" : "") + format(each[name]));
    const description =
        series.map(([ label, name ], i) => `${label}: now ${valueOf(steps.at(-1), name)}, highest ${
                       peaks[i] == null ? UNKNOWN : format(peaks[i])}`);
    const onpointermove = event => {
        const box = event.currentTarget.getBoundingClientRect();
        pointAt(Math.round((event.clientX - box.left) / box.width * (steps.length - 1)));
    };
    return h(
        "figure.chart", {key : title},
        h("figcaption", h("h3", title),
          h("div.legend",
            series.map(([ label, name ], i) => h("span", h("i", {class : `series${i}`}),
                                                 muted(label), " ", h("b", valueOf(step, name)))))),
        h("div.axis", {"aria-hidden" : "true"}, format(top)), markLabels(marks),
        h("svg",
          {
              viewBox : `0 0 ${CHART_WIDTH} ${CHART_HEIGHT}`,
              preserveAspectRatio : "none",
              role :
                  "img",
              onpointermove,
              onpointerleave : () => pointAt(null),
              "aria-label" : `${title} in the last 5 minutes. ${
                  description
                      .join(". ")
                      .replaceAll(UNKNOWN, "none")}.`
          },
          h("path.grid", {
              d : [ 0, CHART_HEIGHT / 2, CHART_HEIGHT ].map(y => `M0 ${y}H${CHART_WIDTH}`).join("")
          }),
          marks.map(mark => h("path.mark", {
                        class : mark.level,
                        d : `M${(mark.place * CHART_WIDTH).toFixed(1)} 0V${CHART_HEIGHT}`
                    })),
          steps[pointedStep] &&
              h("path.pointer", {d : `M${chartX(pointedStep, steps)} 0V${CHART_HEIGHT}`}),
          series
              .map(([, name ],
                    i) => [h("path", {
                               class : `series${i}`,
                               d : chartPath(
                                   steps.map(each => (each.missing.length > 0 ? {} : each)), name,
                                   top)
                           }),
                           steps.some(each => each.missing.length > 0) &&
                               h("path",
                                 {class : `series${i} partial`, d : chartPath(steps, name, top)}),
    ]).reverse()),
        h("div.axis", {"aria-hidden" : "true"},
          [ steps[0], step ].map(({end}) => h("span", clock(end).slice(11)))));
}

// `broker` is null for the whole cluster.
function activityCard(broker = null) {
    const changes = useChanges();
    return card(
        "Last 5 minutes", null,
        loaded(use("activity", loadActivity, {everyMs : 2500}), activity => {
            const steps = activitySteps(activity, broker == null ? expectedBrokers(activity)
                                                                 : [ [ broker, Infinity ] ]);
            const missing = distinct(steps.filter(step => RATES.some(name => step[name] != null))
                                         .flatMap(step => step.missing));
            const marks = chartMarks(changes, steps);
            return [
                h("div.charts",
                  chart("Throughput", steps, marks,
                        [ [ "In", "bytes_in" ], [ "Out", "bytes_out" ] ],
                        value => `${bytes(value)}/s`, 1024),
                  chart("Records", steps, marks, [ [ "In", "records_in" ] ],
                        value => `${rounded(value)}/s`),
                  chart("Errors", steps, marks, [ [ "All", "errors" ] ],
                        value => `${rounded(value)}/s`),
                  chart(broker == null ? "Produce latency, slowest broker" : "Produce latency",
                        steps, marks, [ [ "p99", "p99" ], [ "Median", "p50" ] ], latency)),
                markList(marks),
                steps.some(step => step.missing.length > 0) &&
                    h("p.note", "A gap has no data: a broker forgets its activity when it stops.",
                      missing.length > 0 && ` A pale line lacks ${
                                                missing.length > 1 ? "brokers"
                                                                   : "broker"} ${ranges(missing)}.`)
            ];
        }));
}
