/* Reads programs and variables without libc, and without allocating: the caller may be the child of a vfork. */
#include "go.h"

const char *after(const char *text, const char *prefix) {
  while (*prefix) if (*text++ != *prefix++) return NULL;
  return text;
}

bool is_same(const char *one, const char *other) {
  const char *rest = after(one, other);
  return rest && !*rest;
}

const char *find_variable(char *const *variables, const char *name) {
  for (; variables && *variables; variables++) {
    const char *rest = after(*variables, name);
    if (rest && *rest == '=') return rest + 1;
  }
  return NULL;
}

Program open_program(const char *path) {
  enum { O_NONBLOCK = 04000, O_CLOEXEC = 02000000, SEEK_END = 2 };
  long file = SYSCALL(open, path, O_NONBLOCK | O_CLOEXEC);
  if (file < 0) return (Program){NULL, 0};

  long size = SYSCALL(lseek, file, 0, SEEK_END);
  long address = SYSCALL(mmap, 0, size, READ, MAP_PRIVATE, file);
  SYSCALL(close, file);
  return address < 0 ? (Program){NULL, 0} : (Program){(const char *)address, size};
}

void close_program(Program *program) {
  if (program->bytes) SYSCALL(munmap, program->bytes, program->size);
}

static bool holds(Program program, size_t offset, size_t size) { return offset <= program.size && size <= program.size - offset; }

const Elf64_Shdr *find_section(Program program, const char *name) {
  const Elf64_Ehdr *head = (const void *)program.bytes;
  if (!holds(program, 0, sizeof *head) || !after(program.bytes, ELFMAG "\2") || head->e_machine != EM_X86_64) return NULL;
  if (!holds(program, head->e_shoff, head->e_shnum * sizeof(Elf64_Shdr)) || head->e_shstrndx >= head->e_shnum) return NULL;

  const Elf64_Shdr *sections = (const void *)(program.bytes + head->e_shoff), *table = &sections[head->e_shstrndx];
  if (!table->sh_size || !holds(program, table->sh_offset, table->sh_size)) return NULL;
  const char *names = program.bytes + table->sh_offset;
  if (names[table->sh_size - 1]) return NULL;

  for (const Elf64_Shdr *section = sections; section < sections + head->e_shnum; section++) {
    bool has_name = section->sh_name < table->sh_size && is_same(names + section->sh_name, name);
    if (has_name && holds(program, section->sh_offset, section->sh_size)) return section;
  }
  return NULL;
}

void *find_function(const char *start, const char *name) {
  Program vdso = {start, start ? SIZE_MAX : 0};
  const Elf64_Shdr *table = find_section(vdso, ".dynsym"), *names = find_section(vdso, ".dynstr");

  for (size_t at = 0; table && names && at < table->sh_size; at += sizeof(Elf64_Sym)) {
    const Elf64_Sym *symbol = (const void *)(start + table->sh_offset + at);
    if (is_same(start + names->sh_offset + symbol->st_name, name))
      return (void *)(start + (symbol->st_value - table->sh_addr + table->sh_offset));
  }
  return NULL;
}

bool is_go(const char *path) {
  PROGRAM program = open_program(path);
  return find_section(program, ".go.buildinfo");
}
