// activity.js -- charts of the throughput and latency of the last minutes.

const CHART_MS = 300000, CHART_STEP_MS = 5000, CHART_WIDTH = 300, CHART_HEIGHT = 100;

// The samples by broker. Those of a broker that has died stay until they leave the chart.
async function loadActivity(before) {
  const problems = [], samples = new Map(before?.samples);
  const answered = await gather(servingBrokers(), problems, async id => {
    const known = samples.get(id) ?? [];
    const response = checked(await askBroker(id, "DescribeActivity", { after_ms: known.at(-1)?.end_ms ?? 0 }));
    const skew = Math.abs(now() - response.wall_ms) > 2000 ? now() - response.wall_ms : 0;
    const all = [...known, ...response.samples.map(sample => ({ ...sample, end: sample.end_ms + skew }))];
    samples.set(id, all.filter(sample => sample.end > now() - CHART_MS - 4 * CHART_STEP_MS));
  });
  if (answered.length === 0) throw problems[0] ?? new Failure("no broker serves");
  return { samples, problems, at: now() };
}

// Rates per second and percentiles for each step. Percentiles cannot be added, so a step has the highest.
function activitySteps(activity, broker) {
  const samples = [...activity.samples].filter(([id]) => broker == null || id === broker).flatMap(([, list]) => list);
  // The newest sample of a broker may not be complete yet.
  const delay = Math.min(greatest(samples, sample => sample.duration_ms) ?? 1000, 2 * CHART_STEP_MS);
  const start = Math.floor((activity.at - delay) / CHART_STEP_MS) * CHART_STEP_MS - CHART_MS;
  const steps = Array.from({ length: CHART_MS / CHART_STEP_MS }, (_, i) =>
    ({ end: start + (i + 1) * CHART_STEP_MS, bytes_in: 0, bytes_out: 0, records_in: 0, errors: 0, p50: null, p99: null }));
  for (const sample of samples) {
    const begin = sample.end - sample.duration_ms;
    for (let i = Math.max(0, Math.floor((begin - start) / CHART_STEP_MS)); i < steps.length; i++) {
      const step = steps[i], overlap = Math.min(sample.end, step.end) - Math.max(begin, step.end - CHART_STEP_MS);
      if (overlap <= 0) break;
      for (const name of ["bytes_in", "bytes_out", "records_in", "errors"]) {
        step[name] += sample[name] * (overlap / sample.duration_ms) * (1000 / CHART_STEP_MS);
      }
      if (sample.produce_p50_us >= 0) step.p50 = Math.max(step.p50, sample.produce_p50_us / 1000);
      if (sample.produce_p99_us >= 0) step.p99 = Math.max(step.p99, sample.produce_p99_us / 1000);
    }
  }
  return steps;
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

// `series` is [[label, name in a step], ...].
function chart(title, steps, series, format, base = 1000) {
  const peaks = series.map(([, name]) => greatest(steps, step => step[name]));
  const top = axisTop(greatest(peaks, peak => peak) ?? 0, base), step = steps[pointedStep] ?? steps.at(-1);
  const description = series.map(([label, name], i) => `${label}: now ${format(steps.at(-1)[name])}, highest ${format(peaks[i])}`);
  const onpointermove = event => {
    const box = event.currentTarget.getBoundingClientRect();
    pointAt(Math.round((event.clientX - box.left) / box.width * (steps.length - 1)));
  };
  return h("figure.chart", { key: title },
    h("figcaption", h("h3", title), h("div.legend", series.map(([label, name], i) =>
      h("span", h("i", { class: `series${i}` }), muted(label), " ", h("b", format(step[name])))))),
    h("div.axis", { "aria-hidden": "true" }, format(top)),
    h("svg", { viewBox: `0 0 ${CHART_WIDTH} ${CHART_HEIGHT}`, preserveAspectRatio: "none", role: "img", onpointermove,
      onpointerleave: () => pointAt(null),
      "aria-label": `${title} in the last 5 minutes. ${description.join(". ").replaceAll(UNKNOWN, "none")}.` },
    h("path.grid", { d: [0, CHART_HEIGHT / 2, CHART_HEIGHT].map(y => `M0 ${y}H${CHART_WIDTH}`).join("") }),
    steps[pointedStep] && h("path.pointer", { d: `M${chartX(pointedStep, steps)} 0V${CHART_HEIGHT}` }),
    series.map(([, name], i) => h("path", { class: `series${i}`, d: chartPath(steps, name, top) })).reverse()),
    h("div.axis", { "aria-hidden": "true" }, h("span", clock(steps[0].end)), h("span", clock(step.end))));
}

// `broker` is null for the whole cluster.
function activityCard(broker = null) {
  return card("Last 5 minutes", null, loaded(use("activity", loadActivity, { everyMs: 2500 }), activity => {
    const steps = activitySteps(activity, broker);
    return h("div.charts",
      chart("Throughput", steps, [["In", "bytes_in"], ["Out", "bytes_out"]], value => `${bytes(value)}/s`, 1024),
      chart("Records", steps, [["In", "records_in"]], value => `${rounded(value)}/s`),
      chart("Errors", steps, [["All", "errors"]], value => `${rounded(value)}/s`),
      chart(broker == null ? "Produce latency, slowest broker" : "Produce latency", steps, [["p99", "p99"], ["Median", "p50"]], latency));
  }));
}
