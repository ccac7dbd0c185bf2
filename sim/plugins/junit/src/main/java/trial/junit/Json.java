package trial.junit;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Reads Trial's JSON into maps, lists, strings, numbers and booleans. A library could clash with the application's. */
final class Json {
    private final String text;
    private int at;

    private Json(String text) {
        this.text = text;
    }

    /** Throws {@link IllegalArgumentException} unless the text starts with an object. */
    static Map<String, Object> parse(String text) {
        return new Json(text).object();
    }

    @SuppressWarnings("unchecked")
    static <T> List<T> list(Map<String, Object> object, String key) {
        return (List<T>) object.getOrDefault(key, List.of());
    }

    static List<Map<String, Object>> objects(Map<String, Object> object, String key) {
        return list(object, key);
    }

    /** Quotes a string for JSON or TOML. */
    static String quote(String text) {
        StringBuilder quoted = new StringBuilder("\"");
        for (char letter : text.toCharArray()) {
            boolean isSpecial = letter == '"' || letter == '\\' || Character.isISOControl(letter);
            quoted.append(isSpecial ? "\\u%04x".formatted((int) letter) : letter);
        }
        return quoted.append('"').toString();
    }

    private Object value() {
        return switch (peek()) {
            case '{' -> object();
            case '[' -> array();
            case '"' -> string();
            default -> literal();
        };
    }

    private Map<String, Object> object() {
        Map<String, Object> object = new LinkedHashMap<>();
        expect('{');
        while (!take('}')) {
            String key = string();
            expect(':');
            object.put(key, value());
            take(',');
        }
        return object;
    }

    private List<Object> array() {
        List<Object> array = new ArrayList<>();
        expect('[');
        while (!take(']')) {
            array.add(value());
            take(',');
        }
        return array;
    }

    private String string() {
        StringBuilder string = new StringBuilder();
        expect('"');
        for (char letter = next(); letter != '"'; letter = next()) {
            string.append(letter == '\\' ? escaped() : letter);
        }
        return string.toString();
    }

    private char escaped() {
        char letter = next();
        return switch (letter) {
            case 'b' -> '\b';
            case 'f' -> '\f';
            case 'n' -> '\n';
            case 'r' -> '\r';
            case 't' -> '\t';
            case 'u' -> (char) Integer.parseInt(new String(new char[] {next(), next(), next(), next()}), 16);
            default -> letter;
        };
    }

    private Object literal() {
        int start = at;
        while (at < text.length() && ",]}".indexOf(text.charAt(at)) < 0) {
            at++;
        }

        String word = text.substring(start, at).strip();
        return switch (word) {
            case "null" -> null;
            case "true", "false" -> Boolean.valueOf(word);
            default -> number(word);
        };
    }

    private static Number number(String word) {
        try {
            return Long.valueOf(word);
        } catch (NumberFormatException notWhole) {
            return Double.valueOf(word);
        }
    }

    private void expect(char wanted) {
        if (!take(wanted)) {
            throw new IllegalArgumentException("expected " + wanted + " at character " + at);
        }
    }

    private boolean take(char wanted) {
        boolean isNext = peek() == wanted;
        if (isNext) {
            at++;
        }
        return isNext;
    }

    /** Skips white space, and returns the next character without taking it. */
    private char peek() {
        char letter = next();
        while (Character.isWhitespace(letter)) {
            letter = next();
        }
        at--;
        return letter;
    }

    private char next() {
        if (at == text.length()) {
            throw new IllegalArgumentException("the JSON ends early");
        }
        return text.charAt(at++);
    }
}
