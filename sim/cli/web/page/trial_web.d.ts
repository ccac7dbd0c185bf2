// The module's exports, so that the page's types can be checked without building it.

export default function init(options: { module_or_path: WebAssembly.Module }): Promise<unknown>;
export function start(): void;
export function catalog(): string;
export function check(form: string, base: string): string;
export function open_link(address: string): string;

export class Dropped {
  add(name: string, bytes: Uint8Array): void;
  scenario(): string;
}

export class PageRun {
  constructor(form: string);
  explain(): void;
  prove(): void;
  outcome(base: string, opened?: string): string;
}

export class LiveCluster {
  constructor(form: string);
  advance(ms: number): void;
  view(query: string): string;
  inject(fault: string): void;
  heal(id?: number): void;
  sql(script: string): string;
  finish(): string;
}
