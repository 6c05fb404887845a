import "uplot/dist/uPlot.min.css";
import uPlot from "uplot";
import { duration } from "../app/format";

/** Times are ascending milliseconds. A null value is a gap. */
export type Lines = {
  times: number[];
  series: { label: string; values: (number | null)[] }[];
  format: (value: number) => string;
};

const font = "11px Inter, system-ui, sans-serif";

// Lines differ in their dashes as well as their colours, like the legend in style/chart.css.
const dashes = [[], [6, 3], [2, 3], [10, 3]];

/** Draws lines into a box, and follows the box's size and the theme. */
export class Plot {
  private chart?: uPlot;
  private format: Lines["format"] = String;
  private readonly repaint = () => this.chart?.redraw(false, true);
  private readonly resizes = new ResizeObserver(() => this.chart?.setSize(this.size()));
  private readonly chosenTheme = new MutationObserver(this.repaint);
  private readonly systemTheme = matchMedia("(prefers-color-scheme: dark)");

  constructor(
    private readonly box: HTMLElement,
    private readonly onPoint: (index: number | null) => void,
  ) {
    this.resizes.observe(box);
    this.chosenTheme.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    this.systemTheme.addEventListener("change", this.repaint);
  }

  show({ times, series, format }: Lines) {
    this.format = format;
    const data: uPlot.AlignedData = [times, ...series.map((line) => line.values)];
    if (times.length > 0 && this.chart?.series.length === data.length) {
      this.chart.setData(data);
      return;
    }
    this.chart?.destroy();
    this.chart = times.length > 0 ? new uPlot(this.options(series.length), data, this.box) : undefined;
  }

  destroy() {
    this.resizes.disconnect();
    this.chosenTheme.disconnect();
    this.systemTheme.removeEventListener("change", this.repaint);
    this.chart?.destroy();
  }

  private size() {
    return { width: this.box.clientWidth, height: this.box.clientHeight };
  }

  /** A canvas knows no CSS variables, so the box resolves them at each drawing. */
  private colour(variable: string, percent = 100) {
    return () => {
      this.box.style.color = `color-mix(in srgb, var(${variable}) ${percent}%, transparent)`;
      return getComputedStyle(this.box).color;
    };
  }

  private options(lineCount: number): uPlot.Options {
    const axis = { font, stroke: this.colour("--muted"), ticks: { show: false }, grid: { stroke: this.colour("--border"), width: 1 } };
    const lines = Array.from({ length: lineCount }, (_, i) => ({
      stroke: this.colour(`--series-${i % 4}`),
      fill: i === 0 ? this.colour("--series-0", 8) : undefined,
      dash: dashes[i % 4].map((length) => length * devicePixelRatio),
      width: 1.5,
      points: { show: false, filter: lonePoints },
    }));
    return {
      ...this.size(),
      ms: 1,
      padding: [8, 28, 0, 0],
      legend: { show: false },
      cursor: { y: false, drag: { x: false, y: false } },
      scales: {
        x: { range: (chart) => timeRange(chart.data[0]) },
        y: { range: (_chart, _min, max) => [0, Math.max(valueSteps(this.format)[0], max * 1.1)] },
      },
      series: [{}, ...lines],
      axes: [
        { ...axis, grid: { show: false }, size: 24, space: 80, incrs: timeStepsMs, values: (_chart, ticks) => clockLabels(ticks) },
        {
          ...axis,
          incrs: () => valueSteps(this.format),
          values: (_chart, ticks) => ticks.map((tick) => this.format(tick)),
          size: (_chart, labels) => 12 + 6.5 * Math.max(3, ...(labels ?? []).map((label) => label.length)),
        },
      ],
      hooks: { setCursor: [(chart) => this.onPoint(chart.cursor.idx ?? null)] },
    };
  }
}

const decimalSteps = Array.from({ length: 16 }, (_, i) => [10 ** i, 2 * 10 ** i, 5 * 10 ** i]).flat();
const timeStepsMs = [
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * 1000),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 360, 720].map((minutes) => minutes * 60_000),
  ...decimalSteps.map((days) => days * 86_400_000),
];

/** Steps between grid lines that give round labels in the given format. */
function valueSteps(format: Lines["format"]): number[] {
  if (format === duration) return timeStepsMs;
  if (format(1024).includes("KiB")) return Array.from({ length: 53 }, (_, i) => 2 ** i);
  return decimalSteps;
}

/** Spans at least a minute, so that the first samples do not look like a trend. */
function timeRange(times: ArrayLike<number>): [number, number] {
  const last = times[times.length - 1];
  return [Math.min(times[0], last - 60_000), last];
}

/** A value between two gaps has no line, so it gets a dot. */
function lonePoints(chart: uPlot, line: number): number[] {
  const values = Array.from(chart.data[line]);
  return values.flatMap((value, i) => (value != null && values[i - 1] == null && values[i + 1] == null ? i : []));
}

function clockLabels(ticks: number[]): string[] {
  const wholeMinutes = ticks.every((tick) => tick % 60_000 === 0);
  return ticks.map((tick) => new Date(tick).toTimeString().slice(0, wholeMinutes ? 5 : 8));
}
