// The table that sets the figures of two runs side by side.

import { find, make } from "./dom.js";

/** Shows the table if there are two runs. @param {{title: string, outcome: Outcome}[]} runs */
export function compare(runs) {
  const table = find("table", "comparison");
  table.hidden = runs.length < 2;
  table.replaceChildren();
  if (table.hidden) return;

  const heads = runs.map(({ title }, index) => make("th", { scope: "col" }, `${index ? "Now" : "Before"}: ${title}`));
  table.append(make("tr", {}, make("td", {}), ...heads));

  for (const name of new Set(runs.flatMap(({ outcome }) => outcome.figures.map((figure) => figure.name)))) {
    const figures = runs.map(({ outcome }) => outcome.figures.find((figure) => figure.name === name));
    if (figures.every((figure) => !figure || figure.value === "0")) continue;

    const cells = figures.map((figure) =>
      make("td", { className: figure?.is_harm ? "harm" : "" }, figure?.value ?? "–"),
    );
    cells[1].classList.toggle("cured", figures[0]?.is_harm === true && figures[1]?.is_harm === false);
    table.append(make("tr", {}, make("th", { scope: "row" }, name), ...cells));
  }
}
