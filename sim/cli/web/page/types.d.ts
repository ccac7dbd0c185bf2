// The JSON that the module reads and writes. The crate's sources explain the fields.

interface Edit {
  set?: string[];
  mend?: string[];
  without_faults?: number[];
}

interface Variant {
  group_protocol: string | null;
  transaction_version: number | null;
}

interface Choices extends Edit {
  text: string;
  kafka?: string;
  variant?: Variant;
  allow?: string[];
  nemesis?: boolean;
}

interface Form {
  seed: string;
  choices: Choices;
}

interface Problem {
  line: number | null;
  what: string;
}

interface RefusalJson {
  problems: Problem[];
  is_too_large: boolean;
}

interface Catalog {
  version: string;
  kafka: string[];
  scenarios: { name: string; text: string; fault: string | null }[];
  demo: string;
}

interface Checked {
  notes: string[];
  variants: { name: string; value: Variant }[];
  kafka: string | null;
  command: string;
}

interface Outcome {
  name: string;
  report: string;
  trace_hash: string;
  wall_ms: number;
  figures: { name: string; value: string; is_harm: boolean }[];
  link: string | null;
  notes: string[];
  cures: { edit: Edit; trades_safety: boolean; form: Form }[];
  proves_unasked: boolean;
}

/** What a page can ask of its worker. */
interface Calls {
  start(module: WebAssembly.Module): Promise<void>;
  catalog(): Catalog;
  check(form: Form, base: string): Checked;
  openLink(address: string): { form: Form; notes: string[] };
  importFiles(files: File[]): Promise<{ text: string; notes: string[] }>;
  run(form: Form): void;
  explain(): void;
  prove(): void;
  outcome(base: string, opened?: string): Outcome;
  serve(form: Form): void;
  view(passedMs: number, query: string): string;
  inject(fault: string): void;
  heal(id?: number): void;
  sql(script: string): string;
  finish(): string;
}

type Reply = { done: number; total: number } | { value: unknown } | { refusal: RefusalJson; isFatal: boolean };

interface Window {
  "xz-decompress": { XzReadableStream: new (packed: ReadableStream) => ReadableStream };
}
